package ownership

import (
	"context"
	"errors"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// A client may send its login and its messages at once, and close the connection. Its holder has then
// departed: it needs the id for a moment, so that these messages are processed, but takes it from nobody.

const (
	// finishWait is how long a takeover waits for a departed holder to end by itself. It is less than
	// revokeTry.
	finishWait = 500 * time.Millisecond
	// freeWait is how long a departed holder waits for an id that another node has. The same client's
	// last connection may be about to end there.
	freeWait = 2 * time.Second
)

var (
	entryPauses = backoff.Policy{First: time.Millisecond, Max: 20 * time.Millisecond}
	tablePauses = backoff.Policy{First: 20 * time.Millisecond, Max: 500 * time.Millisecond, Jitter: backoff.Around}
)

var errInUse = wire.Errorf(wire.AlreadyOnline,
	"the client closed its connection during the login, and another connection has its id: what it had sent is dropped")

// errNewcomer says that a registration was not proposed, because the entry has changed.
var errNewcomer = errors.New("another login of this id has started")

func departed(h Holder) bool { return h != nil && h.Abandoned() && h.CloseCode() == wire.None }

// neighbours returns the other holders of an id on this node: those that came before h, and those after
// it. Without h, all came before.
func (l *Incarnation) neighbours(id wire.ClientID, h Holder) (before, after []Holder) {
	l.entries.change(id, func(c *Entry[Holder]) {
		if c.Open != nil {
			before = append(before, c.Open)
		}
		if i := slices.Index(c.Pending, h); i >= 0 {
			before, after = append(before, c.Pending[:i]...), slices.Clone(c.Pending[i+1:])
		} else {
			before = append(before, c.Pending...)
		}
	})
	return before, after
}

// letFinish gives the departed holders of an id a moment to process what their clients have sent. h is
// the login that waits, or nil.
func (l *Incarnation) letFinish(ctx context.Context, id wire.ClientID, h Holder) {
	before, _ := l.neighbours(id, h)
	end := clock.Now() + finishWait
	for n := 0; slices.ContainsFunc(before, departed) && clock.Now() < end; n++ {
		if !clock.Sleep(ctx, entryPauses.Pause(n)) {
			return
		}
	}
}

// holdIfFree continues Hold for a holder whose client has left. It fences nobody. fenced is an epoch
// that the login has fenced before, or 0.
func (l *Incarnation) holdIfFree(ctx context.Context, h Holder, fenced wire.Epoch) (wire.Epoch, error) {
	end := clock.Now() + freeWait
	for n := 0; ; n++ {
		known, err := l.awaitTurn(ctx, h)
		if err != nil {
			return 0, err
		}
		// The table lets a node replace its own holders. A login that begins after this check registers after h.
		a, err := l.register(ctx, h, fenced, func() bool {
			before, after := l.neighbours(h.Client(), h)
			return len(before) == 0 && !slices.ContainsFunc(after, func(x Holder) bool { return !slices.Contains(known, x) })
		})
		switch {
		case errors.Is(err, errNewcomer):
		case err != nil:
			return 0, notRegistered(ctx, err)
		case a.Code == raftfsm.OpOK:
			l.closeBanned(h)
			return a.Epoch, nil
		case a.Code != raftfsm.OpHeld && a.Code != raftfsm.OpClassHeld && a.Code != raftfsm.OpRejected:
			return 0, refusal(a.OpResult)
		case clock.Now() >= end || !clock.Sleep(ctx, tablePauses.Pause(n)):
			return 0, errInUse
		}
	}
}

// awaitTurn waits until the holders before a departed one have ended. It returns those after it, which
// have all been abandoned too.
func (l *Incarnation) awaitTurn(ctx context.Context, h Holder) (after []Holder, err error) {
	living := func(x Holder) bool { return !abandoned(x) }
	for n := 0; departed(h); n++ {
		before, after := l.neighbours(h.Client(), h)
		switch {
		case slices.ContainsFunc(before, living), slices.ContainsFunc(after, living):
			return nil, errInUse
		case len(before) == 0:
			return after, nil
		case !clock.Sleep(ctx, entryPauses.Pause(n)):
			return nil, errInUse
		}
	}
	return nil, errAbandoned
}
