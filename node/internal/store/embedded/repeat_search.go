package embedded

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// repeats finds the stored messages that the ops of one entry repeat. A repeat changes no row, so
// members may differ in how far they search.
//
// Each message names the one that its sender stored before, and nearly all repeats are found a few
// steps along that chain. Where the chain is too long, or has too wide a gap of deleted messages, a
// binary search in the op's conversation follows.
type repeats struct {
	b      *batch
	chains map[uint64]*chain
	gaps   effort // spent on crossing gaps
	probes effort // spent on binary searches
	ops    map[wire.MessageID]int
	// unsure has the ids for which the search gave up. They may be stored.
	unsure map[wire.MessageID]bool
}

// chain has the latest messages of a sender, without their payloads. Their ids fall.
type chain struct {
	messages []*store.Change
	next     store.At // the next message to read; 0: none
	effort
}

// effort bounds a search, which blocks all other ops.
type effort struct{ changes, bytes, indexRows int }

func (e *effort) spent() bool {
	return e.changes >= 1<<16 || e.bytes > 64<<20 || e.indexRows >= 1<<22
}

// record counts a change that was read, and drops what the search does not need of it.
func (e *effort) record(c *store.Change) {
	e.changes++
	e.bytes += store.Size(c)
	c.Payload, c.Refs = nil, nil
}

var errGaveUp = errors.New("the search took too long")

// find returns the message of an id, or nil.
func (r *repeats) find(id wire.MessageID) (*store.Change, error) {
	last := r.b.Senders[id.Instance]
	if id == store.LatestOf(id.Instance) {
		id.Counter = last.ID
	}
	switch {
	case last.ID == 0, id.Counter > last.ID:
		return nil, nil
	case r.chains == nil:
		r.chains, r.unsure = map[uint64]*chain{}, map[wire.MessageID]bool{}
	}
	c, err := r.follow(id, last)
	if errors.Is(err, errGaveUp) {
		c, err = r.bisect(id)
	}
	if errors.Is(err, errGaveUp) {
		r.unsure[id] = true
		return nil, nil
	}
	return c, err
}

// follow goes back along the chain of a sender until it reaches an id.
func (r *repeats) follow(id wire.MessageID, last store.Latest) (*store.Change, error) {
	s, l := r.b.s, cmp.Or(r.chains[id.Instance], &chain{next: last.At})
	r.chains[id.Instance] = l
	for n := len(l.messages); l.next > s.first && (n == 0 || l.messages[n-1].ID > id.Counter); n = len(l.messages) {
		if l.spent() {
			return nil, errGaveUp
		}
		c, err := s.change(l.next)
		switch {
		case err != nil:
			return nil, err
		case c != nil:
			l.record(c)
			l.messages, l.next = append(l.messages, c), store.Previous(c)
		case id.Counter == last.ID: // it is the deleted one
			return nil, nil
		default:
			if err := r.cross(l, id.Instance); err != nil {
				return nil, err
			}
		}
	}
	i, found := slices.BinarySearchFunc(l.messages, id.Counter, func(c *store.Change, id uint64) int { return cmp.Compare(id, c.ID) })
	if !found {
		return nil, nil
	}
	return l.messages[i], nil
}

// cross leads a chain from a deleted message to the sender's latest one before it.
func (r *repeats) cross(l *chain, sender uint64) (err error) {
	for k, v := range r.b.s.rows(key(rowChange, nil), key(rowChange, nil, uint64(l.next)), true, &err) {
		if r.gaps.spent() {
			return errGaveUp
		}
		var c store.Change
		if err := store.DecodeChange(&c, v); err != nil {
			return err
		}
		r.gaps.record(&c)
		if c.Kind == store.Send && c.Sender == sender {
			l.next = store.At(number(k, 0))
			return nil
		}
	}
	l.next = 0
	return err
}

// bisect searches the conversation of the op with an id. There, too, the ids of a sender rise.
func (r *repeats) bisect(id wire.MessageID) (*store.Change, error) {
	o := &r.b.ops[r.opWith(id)]
	conv := conversationOf(o)
	author := hashOfUser(o.Tenant, store.UserOf(o.From))
	for low, high := store.Seq(0), r.b.Tops[conv].Seq; low < high; { // the message is in (low, high]
		middle := low + (high-low+1)/2
		c, err := r.lastOf(id.Instance, author, conv, low, middle)
		switch {
		case err != nil:
			return nil, err
		case c == nil || c.ID < id.Counter:
			low = middle
		case c.ID > id.Counter:
			high = c.Seq - 1
		default:
			return c, nil
		}
	}
	return nil, nil
}

// opWith returns the index of the first op that sends a message with an id.
func (r *repeats) opWith(id wire.MessageID) int {
	if r.ops == nil {
		r.ops = map[wire.MessageID]int{}
		for i, o := range slices.Backward(r.b.ops) {
			if o.Kind == store.Send {
				r.ops[wire.MessageID{Instance: o.Sender, Counter: o.ID}] = i
			}
		}
	}
	return r.ops[id]
}

// lastOf returns the last message of a sender in a conversation that is in (low, high], or nil.
func (r *repeats) lastOf(sender uint64, author, conv hash, low, high store.Seq) (_ *store.Change, err error) {
	end := func(seq store.Seq) []byte { return key(rowIndex, []hash{conv}, uint64(seq), math.MaxUint64) }
	for k, v := range r.b.s.rows(end(low), end(high), true, &err) {
		at := store.At(number(k, 0))
		if at <= r.b.s.first {
			break
		}
		if r.probes.spent() {
			return nil, errGaveUp
		}
		r.probes.indexRows++
		if v[0] != byte(store.Send) || !bytes.Equal(v[1:5], author[:4]) && !bytes.Equal(v[1:indexBytes], nobody) {
			continue
		}
		c, err := r.b.s.change(at)
		if err != nil {
			return nil, err
		}
		if c == nil {
			continue
		}
		r.probes.record(c)
		if c.Sender == sender {
			return c, nil
		}
	}
	return nil, err
}

// correct replaces a refusal by Unknown if the search for the op's message gave up.
func (r *repeats) correct(o *store.Op, a store.Answer) store.Answer {
	if a.Code == wire.OutOfOrder && r.unsure[wire.MessageID{Instance: o.Sender, Counter: o.ID}] {
		return store.Answer{Code: wire.Unknown}
	}
	return a
}
