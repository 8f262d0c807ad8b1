package routing

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// A holder that gives up its id returns the messages that it has not begun, and its node sends them to the next holder
// under their original ids. The later messages of the same senders are meanwhile waiting in retry queues all over the
// cluster, and must not get there first. So that node has every router yield: while an id has returned messages of
// some epoch under way, only those of the highest such epoch leave a retry queue. They are the oldest, because a holder
// returns only what it had received, and the rest of its predecessor's messages come after that.

// YieldTime is how long one call of Yield lasts. It is a lease, so a node that dies holds up no id.
const YieldTime = 2 * time.Second

// yielding has the ids whose returned messages are under way.
type yielding struct {
	n    atomic.Int32 // len(byID), which spares most messages the lock
	mu   sync.Mutex
	byID map[wire.ClientID][]yield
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
	if ys.byID[id] = change(ys.byID[id]); len(ys.byID[id]) == 0 {
		delete(ys.byID, id)
	}
	ys.n.Store(int32(len(ys.byID)))
}

// holdsBack reports whether m must wait for returned messages. The id's handlers may be waiting for answers and for
// their own messages, so those pass. s is the sender of m.
func (ys *yielding) holdsBack(s Sender, m *wire.Forward) bool {
	if ys.n.Load() == 0 || m.Re != 0 || m.From == m.To {
		return false
	}
	own := returnerOf(s)
	ys.mu.Lock()
	defer ys.mu.Unlock()
	return slices.ContainsFunc(ys.byID[wire.ClientID{Tenant: m.Tenant, ID: m.To}], func(y yield) bool { return y.epoch > own })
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

// SendReturned sends a message that the holder of this epoch has returned to the id's next holder. m.Ack must ask for
// an outcome, which ended gets. It must not block. The caller passes each sender's messages in their order, after all
// routers have been told to Yield.
func (r *Router) SendReturned(m *wire.Forward, epoch wire.Epoch, timeout time.Duration, ended func(wire.Outcome)) {
	if f := r.await(returnedBy{epoch, ended}, m, timeout); f != nil {
		r.retries.add(r, f, 0, nil)
	}
}
