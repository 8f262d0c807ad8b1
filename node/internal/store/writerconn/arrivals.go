package writerconn

import (
	"errors"
	"slices"

	"imroute/node/internal/store"
)

// arrivals passes on what one connection brings from the writer, in the order of at. A change waits
// while the writer may have left out an earlier one that a session here needs. The goroutine that
// reads the connection owns it.
type arrivals struct {
	wants    *wants
	dispatch func(*store.Change)
	skip     func(store.At) // nothing up to this position concerns the node

	current store.Change
	held    []arrival
	bytes   int // of held
	joins   []joined
}

// arrival is a change, or only a position.
type arrival struct {
	at     store.At
	change []byte // encoded
}

// joined is a group that this node wants until it has dispatched a Join. Then the user's sessions
// are members, and want it themselves.
type joined struct {
	group Interest
	at    store.At
}

// maxHeld bounds the memory of the changes that wait. Beyond it, the connection starts afresh.
const maxHeld = 64 << 20

var errHeld = errors.New("too many changes wait until the writer confirms what this node needs")

func (a arrival) cost() int { return 64 + len(a.change) }

// change takes the body of a frameChange.
func (a *arrivals) change(body []byte) error {
	c := &a.current
	*c = store.Change{}
	if err := c.Share(body); err != nil {
		return err
	}
	if c.Kind == store.Join {
		group := MessagesOf(groupOf(c))
		a.wants.addAfter(group, c.At)
		a.joins = append(a.joins, joined{group, c.At})
	}
	if limit := a.wants.received(c.At); c.At > limit || len(a.held) > 0 {
		return a.hold(arrival{c.At, slices.Clone(body)})
	}
	a.dispatch(c)
	a.reached(c.At)
	return nil
}

// progress takes the body of a frameProgress.
func (a *arrivals) progress(body []byte) error {
	p, err := readProgress(body)
	if err != nil {
		return err
	}
	if err := a.wants.confirm(p); err != nil {
		return err
	}
	for n := len(a.held); n > 0 && a.held[n-1].at > p.at; n-- { // these come again
		a.bytes -= a.held[n-1].cost()
		a.held = slices.Delete(a.held, n-1, n)
	}
	if err := a.hold(arrival{at: p.at}); err != nil {
		return err
	}
	return a.release(a.wants.received(p.at))
}

func (a *arrivals) hold(one arrival) error {
	a.held, a.bytes = append(a.held, one), a.bytes+one.cost()
	if a.bytes > maxHeld {
		return errHeld
	}
	return nil
}

// release passes on what waits, up to limit. Wants that are made meanwhile concern later changes.
func (a *arrivals) release(limit store.At) error {
	n := 0
	for ; n < len(a.held) && a.held[n].at <= limit; n++ {
		one := a.held[n]
		a.bytes -= one.cost()
		if one.change == nil {
			a.skip(one.at)
			continue
		}
		a.current = store.Change{}
		if err := a.current.Share(one.change); err != nil {
			return err
		}
		a.dispatch(&a.current)
	}
	if n > 0 {
		a.reached(a.held[n-1].at)
		a.held = slices.Delete(a.held, 0, n)
	}
	return nil
}

// reached ends the wants of the joins up to at.
func (a *arrivals) reached(at store.At) {
	a.joins = slices.DeleteFunc(a.joins, func(j joined) bool {
		if j.at <= at {
			a.wants.remove(j.group)
		}
		return j.at <= at
	})
}
