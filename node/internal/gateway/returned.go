package gateway

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/replay"
)

// A holder that gives up its id sends back the deliver frames of the live messages that it has not begun, because
// their senders may have been told delivered. The session collects them, and hands them on when it ends: messages to
// many to its replay list, and direct ones to Moves.Forward. node/hold/DESIGN.md explains why that keeps their order.

// mostReturned limits the bytes that one session collects. They count in the gateway's reserve until they are forwarded.
const mostReturned = 32 << 20

// returnedMessages is guarded by Session.mu.
type returnedMessages struct {
	all     []wire.Forward
	bytes   int
	dropped int  // for lack of memory
	toMany  bool // one of them needs a replay list, however the session ends
}

// Returns is what the holder of an id has returned.
type Returns struct {
	ID    wire.ClientID
	Epoch wire.Epoch // of that holder

	Direct  []routing.Returned // each sender's in their order
	Listed  int                // messages to many, which the next holder finds in the replay list
	Dropped int                // messages that the session could not keep

	Retention *replay.Retention // of that list; nil unless Listed is above 0

	Done func() // must be called once Direct is no longer needed
}

// onReturn takes a deliver frame from the holder. An error ends the session.
func (h *move) onReturn(f *wire.Frame) *wire.Error {
	s := h.s
	if !h.HandsOver() || f.At != 0 || f.Re != 0 || f.Kind != wire.ToClient && !f.Kind.Cast() {
		return wire.Errorf(wire.ProtocolError, "deliver: only servers send this, and holders that return a live message in a move")
	}
	m := wire.Forward{
		Tenant: s.client.Tenant, To: s.client.ID, From: strings.Clone(f.From), Instance: f.Instance, Counter: f.ID,
		Kind: f.Kind, Payload: slices.Clone(f.Payload), Trace: strings.Clone(f.Trace),
	}
	if f.Kind.Cast() {
		m.To = strings.Clone(f.To)
	} else if !s.HidesSender() { // anybody may have sent it, and the next holder may not see who
		m.Uninvited, m.Relay = true, wire.RelayOfFormerHolder
	}
	size := m.Bytes() + openCost
	s.mu.Lock()
	defer s.mu.Unlock()
	if h.returned == nil {
		h.returned = new(returnedMessages)
	}
	r := h.returned
	switch {
	case s.closing:
		s.g.st.drop(DropClosed, 1)
	case r.bytes+size > mostReturned || !s.g.reserve.Take(size):
		s.g.st.drop(DropQueueFull, 1)
		r.dropped++
	default:
		r.all, r.bytes = append(r.all, m), r.bytes+size
		r.toMany = r.toMany || m.Kind.Cast()
	}
	return nil
}

// takeReturnedLocked precedes the outcomes of the messages that are open at the session's end. It returns what this node
// must forward, or nil, and appends the receipts to be given.
//
// The sender's node still has a message whose ack is open, and repeats it itself. But that repeat would come after the
// forwarded messages, so a message is forwarded too if a later one of its sender is.
func (h *move) takeReturnedLocked(due []receipt) (*Returns, []receipt) {
	s := h.s
	r := h.returned
	if r == nil {
		return nil, due
	}
	h.returned = nil
	out := &Returns{ID: s.client, Epoch: s.epoch, Dropped: r.dropped, Done: func() { s.g.reserve.Give(r.bytes) }}
	slices.SortStableFunc(r.all, func(a, b wire.Forward) int { return cmp.Compare(a.Counter, b.Counter) })
	hasLater := map[uint64]bool{} // by sender
	for _, m := range slices.Backward(r.all) {
		p := s.outcomes.unacked[wire.MessageID{Instance: m.Instance, Counter: m.Counter}]
		switch {
		case m.Kind.Cast():
			due = h.listReturnedLocked(out, &m, p, due)
		case p == nil:
			m.Ack, hasLater[m.Instance] = wire.AckOwner, true
			out.Direct = append(out.Direct, routing.Returned{Message: m})
		case hasLater[m.Instance]:
			out.Direct = append(out.Direct, h.forwardAwaitedLocked(m, p))
		default:
			p.returned = true
		}
	}
	slices.Reverse(out.Direct)
	return out, due
}

// listReturnedLocked treats a message to many like one that was never written, and counts it in out unless its sender
// learns of that. p may be nil.
func (h *move) listReturnedLocked(out *Returns, m *wire.Forward, p *awaited, due []receipt) []receipt {
	var kept *replay.Retention
	if list := h.s.replayer.listLocked(); list != nil {
		list.Unwritten(ownership.NewMulticast(m, 0, nil))
		kept = list.KeepForReturned()
	}
	switch {
	case p != nil:
		return h.s.outcomes.resolveLocked(p, wire.Unavailable, due) // it counts as missed
	case kept != nil:
		out.Listed++
		out.Retention = kept
	default:
		out.Dropped++
	}
	return due
}

// forwardAwaitedLocked leaves the outcome of p to the next holder.
func (h *move) forwardAwaitedLocked(m wire.Forward, p *awaited) routing.Returned {
	m.Ack = wire.AckClient
	var deadline time.Duration
	if p.expires != 0 {
		deadline = clock.Now() + p.expires - h.s.g.now()
	}
	waiting := h.s.outcomes.resolveLocked(p, wire.NotOwner, nil)
	return routing.Returned{Message: m, Deadline: deadline, Report: func(o wire.Outcome) {
		for i := range waiting {
			waiting[i].code = o.Code
		}
		if o.Code == wire.Refused {
			sendRefusals(waiting, o.Text)
		} else {
			sendReceipts(waiting)
		}
	}}
}
