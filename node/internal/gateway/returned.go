package gateway

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// A holder that gives up its id sends back the deliver frames of the live messages that it has not begun, because
// their senders may have been told delivered. The session collects them, and hands them on when it ends: messages to
// many to its replay list, and direct ones to Moves.Forward. node/hold/DESIGN.md explains why that keeps their order.

const (
	// mostReturned limits the bytes that one session collects. They count in the gateway's reserve too.
	mostReturned = 32 << 20
	// returnedTimeout is how long the next holder may take to accept a message whose sender no longer waits.
	returnedTimeout = 30 * time.Second
)

// returnedMessages is guarded by Session.mu.
type returnedMessages struct {
	all   []wire.Forward
	bytes int
}

// Returned is a direct message for the next holder of an id.
type Returned struct {
	Message wire.Forward
	Timeout time.Duration
	// Report passes the outcome to a sender that still waits for it. It is nil if the sender has its result.
	Report func(wire.Outcome)
}

// onReturn takes a deliver frame from the holder. An error ends the session.
func (s *Session) onReturn(f *wire.Frame) *wire.Error {
	if !s.HandsOver() || f.At != 0 || f.Re != 0 || f.Kind != wire.ToClient && !f.Kind.Cast() {
		return wire.Errorf(wire.ProtocolError, "deliver: only servers send this, and holders that return a live message in a move")
	}
	m := wire.Forward{
		Tenant: s.client.Tenant, To: s.client.ID, From: strings.Clone(f.From), Instance: f.Instance, Counter: f.ID,
		Kind: f.Kind, Payload: slices.Clone(f.Payload), Trace: strings.Clone(f.Trace),
	}
	if f.Kind.Cast() {
		m.To = strings.Clone(f.To)
	} else {
		m.Uninvited = !s.HidesSender() // anybody may have sent it, and the next holder may not see who
	}
	size := m.Bytes() + openCost
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.handover.returned == nil {
		s.handover.returned = new(returnedMessages)
	}
	r := s.handover.returned
	switch {
	case s.closing:
		s.g.st.drop(DropClosed, 1)
	case r.bytes+size > mostReturned || !s.g.reserve.Take(size):
		s.g.st.drop(DropQueueFull, 1)
	default:
		r.all, r.bytes = append(r.all, m), r.bytes+size
	}
	return nil
}

// takeReturnedLocked precedes the outcomes of the messages that are open at the session's end. It returns the direct
// messages that this node must forward, and appends the receipts to be given.
//
// The sender's node still has a message whose ack is open, and repeats it itself. But that repeat would come after the
// forwarded messages, so a message is forwarded too if a later one of its sender is.
func (s *Session) takeReturnedLocked(due []receipt) (forward []Returned, _ []receipt) {
	r := s.handover.returned
	if r == nil {
		return nil, due
	}
	s.handover.returned = nil
	s.g.reserve.Give(r.bytes)
	slices.SortStableFunc(r.all, func(a, b wire.Forward) int { return cmp.Compare(a.Counter, b.Counter) })
	hasLater := map[uint64]bool{} // by sender
	for _, m := range slices.Backward(r.all) {
		p := s.outcomes.unacked[wire.MessageID{Instance: m.Instance, Counter: m.Counter}]
		switch {
		case m.Kind.Cast():
			due = s.listReturnedLocked(&m, p, due)
		case p == nil:
			m.Ack, hasLater[m.Instance] = wire.AckOwner, true
			forward = append(forward, Returned{Message: m, Timeout: returnedTimeout})
		case hasLater[m.Instance]:
			forward = append(forward, s.forwardAwaitedLocked(m, p))
		default:
			p.returned = true
		}
	}
	slices.Reverse(forward)
	return forward, due
}

// listReturnedLocked treats a message to many like one that was never written. p may be nil.
func (s *Session) listReturnedLocked(m *wire.Forward, p *awaited, due []receipt) []receipt {
	if list := s.listLocked(); list != nil {
		list.Unwritten(ownership.NewMulticast(m, 0, nil))
	}
	if p == nil {
		return due
	}
	return s.resolveLocked(p, wire.Unavailable, due) // it counts as missed
}

// forwardAwaitedLocked leaves the outcome of p to the next holder.
func (s *Session) forwardAwaitedLocked(m wire.Forward, p *awaited) Returned {
	m.Ack = wire.AckClient
	timeout := returnedTimeout
	if p.expires != 0 {
		timeout = p.expires - s.g.now()
	}
	waiting := s.resolveLocked(p, wire.NotOwner, nil)
	return Returned{Message: m, Timeout: timeout, Report: func(o wire.Outcome) {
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
