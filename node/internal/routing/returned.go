package routing

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
)

// A holder that gives up its id returns the messages that it has not begun, and its node sends them to the next holder
// under their original ids. The later messages of the same senders are meanwhile waiting in retry queues all over the
// cluster, and must not get there first. So that node has every router yield: while an id has returned messages of
// some epoch under way, only those of the highest such epoch leave a retry queue. They are the oldest, because a holder
// returns only what it had received, and the rest of its predecessor's messages come after that.

// YieldTime is how long one call of Yield lasts. It is a lease, so a node that dies holds up no id.
const YieldTime = 2 * time.Second

// yielding has the ids whose returned messages are under way. Every direct message asks it, and takes no lock for that.
type yielding struct {
	n    atomic.Int32 // of the ids, which spares most messages the look-up
	byID sync.Map     // wire.ClientID to []yield, which a change replaces
	mu   sync.Mutex   // for changes
}

type yield struct {
	epoch wire.Epoch // of the holder that has returned the messages
	until time.Duration
}

// Yield makes messages to an id wait for those that its holder of this epoch has returned, for YieldTime or until
// StopYielding.
func (r *Router) Yield(id wire.ClientID, epoch wire.Epoch) {
	added := yield{epoch, clock.Now() + YieldTime}
	r.yielding.change(id, func(all []yield) []yield { return append(all, added) })
	time.AfterFunc(YieldTime, func() { r.yielding.remove(id, func(y yield) bool { return y == added }) })
}

// StopYielding ends all calls of Yield with these arguments.
func (r *Router) StopYielding(id wire.ClientID, epoch wire.Epoch) {
	r.yielding.remove(id, func(y yield) bool { return y.epoch == epoch })
}

func (ys *yielding) remove(id wire.ClientID, matches func(yield) bool) {
	ys.change(id, func(all []yield) []yield { return slices.DeleteFunc(all, matches) })
}

func (ys *yielding) change(id wire.ClientID, change func([]yield) []yield) {
	ys.mu.Lock()
	defer ys.mu.Unlock()
	before := ys.of(id)
	switch after := change(slices.Clone(before)); {
	case len(after) > 0:
		if ys.byID.Store(id, after); len(before) == 0 {
			ys.n.Add(1)
		}
	case len(before) > 0:
		ys.byID.Delete(id)
		ys.n.Add(-1)
	}
}

func (ys *yielding) of(id wire.ClientID) []yield {
	entry, _ := ys.byID.Load(id)
	all, _ := entry.([]yield)
	return all
}

// holdsBack reports whether m must wait for returned messages. The id's handlers may be waiting for answers and for
// their own messages, so those pass. s is the sender of m.
func (ys *yielding) holdsBack(s Sender, m *wire.Forward) bool {
	if ys.n.Load() == 0 || m.Re != 0 || m.From == m.To {
		return false
	}
	own := returnerOf(s)
	return slices.ContainsFunc(ys.of(wire.ClientID{Tenant: m.Tenant, ID: m.To}), func(y yield) bool { return y.epoch > own })
}

// has reports whether returned messages are under way to the recipient of m.
func (ys *yielding) has(m *wire.Forward) bool {
	return len(ys.of(wire.ClientID{Tenant: m.Tenant, ID: m.To})) > 0
}

// returnedBy is the Sender of a returned message.
type returnedBy struct {
	epoch wire.Epoch
	ended func(wire.Outcome)
}

func (s returnedBy) Ended(_ uint64, o wire.Outcome) { s.ended(o) }

// returnerOf returns 0 for the sender of an ordinary message.
func returnerOf(s Sender) wire.Epoch {
	returned, _ := s.(returnedBy)
	return returned.epoch
}

// queueKey gives returned messages a retry queue of their own. If their sender is at this node, its queue may be waiting
// for the outcome of one of them.
func queueKey(f *inFlight) pair {
	k := pairOf(&f.m)
	k.returnedBy = returnerOf(f.sender)
	return k
}

// retryIfReturned turns Overloaded into a refusal after which f is sent again, if f is a returned message. Its sender
// may have been told delivered, and could not repeat it. f may be nil.
func retryIfReturned(f *inFlight, code wire.Code) wire.Code {
	if code == wire.Overloaded && f != nil && returnerOf(f.sender) != 0 {
		return wire.NotReady
	}
	return code
}

const (
	// returnedWindow is how many bytes of an id's returned messages are under way at a time. The queue of a session takes
	// that much without the node's reserve.
	returnedWindow = 256 << 10
	// ReturnedTimeout is how long the next holder may take to come and accept one window. It covers a device that has to
	// notice the loss of its connection and reconnect.
	ReturnedTimeout = 30 * time.Second
)

// Returned is a direct message for the next holder of an id. Its Ack asks for an outcome.
type Returned struct {
	Message wire.Forward
	// Report passes the outcome to a sender that still waits for it. It must not block, and is nil if the sender has
	// its result.
	Report func(wire.Outcome)
	// Deadline is when that sender stops waiting, on the clock of package clock. 0: there is none.
	Deadline time.Duration
}

// SendReturned sends the messages that the holder of this epoch has returned to the id's next holder. It returns when
// all have their outcomes, with the number of those that have failed although their senders were told delivered. The
// caller passes each sender's messages in their order, after all routers have been told to Yield.
//
// If the next holder does not come, cannot be opened, or does not take a window in time, the rest fails too. Otherwise it would follow
// a hole, and hold up all other messages to the id for one time-out after another.
func (r *Router) SendReturned(epoch wire.Epoch, messages []Returned) (lost int) {
	var failed atomic.Int64
	var stalled atomic.Bool
	for len(messages) > 0 {
		var outcomes sync.WaitGroup
		givenUp := stalled.Load()
		for bytes := 0; len(messages) > 0 && bytes < returnedWindow; messages = messages[1:] {
			m := &messages[0]
			bytes += m.Message.Bytes() + inFlightCost
			outcomes.Add(1)
			f := r.awaitReturned(m, returnedBy{epoch, func(o wire.Outcome) {
				defer outcomes.Done()
				if m.Report != nil {
					m.Report(o)
				} else if o.Code != wire.Delivered {
					failed.Add(1)
					stalled.CompareAndSwap(false, r.failsAll(&m.Message, o.Code))
				}
			}})
			if givenUp {
				r.finish(f.ref, 0, wire.Outcome{Code: wire.Unavailable, Text: "the id's next holder has not taken the earlier messages"})
			} else {
				r.retries.add(r, f, 0, nil)
			}
		}
		outcomes.Wait()
	}
	return int(failed.Load())
}

// failsAll reports whether the outcome of a returned message shows that the later ones would fail too.
func (r *Router) failsAll(m *wire.Forward, code wire.Code) bool {
	return code == wire.Timeout || code == wire.Unavailable || code == wire.Offline && !r.blocked(m)
}

// awaitReturned is await without a limit but the window. The messages that yield may have used up the recipient's share.
func (r *Router) awaitReturned(m *Returned, s returnedBy) *inFlight {
	now := clock.Now()
	f := &inFlight{m: m.Message, sender: s, incarnation: r.incarnationOf(s), began: now, deadline: cmp.Or(m.Deadline, now+ReturnedTimeout)}
	r.inFlight.reserveAlways(&f.m)
	r.inFlight.add(f)
	return f
}

// StartUntil has an id of a kind started whenever nobody holds it, and returns when done is closed or the router ends.
func (r *Router) StartUntil(id wire.ClientID, done <-chan struct{}) {
	var opens int
	var notBefore time.Duration
	for try := 0; ; try++ {
		select {
		case <-done:
			return
		case <-r.ctx.Done():
			return
		case <-time.After(successorPauses.Pause(try)):
		}
		if _, held := r.Table.Lookup(id); held || clock.Now() < notBefore {
			continue
		}
		if _, why := r.Starter.Start(r.ctx, id, "", done); why == nil || why.Code == wire.Unavailable {
			notBefore = clock.Now() + reopenPauses.Pause(opens)
			opens++
		}
	}
}

var (
	// successorPauses grow, because thousands of ids may wait for a long time.
	successorPauses = backoff.Policy{First: time.Millisecond, Max: 100 * time.Millisecond}
	// reopenPauses follow each start that has run a program's Open, which may fail or lose the id at once.
	reopenPauses = backoff.Policy{First: time.Second, Max: 8 * time.Second}
)
