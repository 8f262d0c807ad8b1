package client

import (
	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// permit has the stored messages that a guest's id may begin without asking: see coordinator/worker_permit.go.
//
// Client.mu guards it. It changes together with the queueing of each step, so the node learns of all messages that were begun
// with a permit before it learns that the permit has ended.
type permit struct {
	question uint64   // the id of the latest question, which the node's frames repeat; 0: there is no permit
	jobs     []uint64 // their positions, in order
}

// admit follows the rules for a step that is about to be sent. It returns false for the step Begun without a permit.
func (p *permit) admit(step *wire.Frame) bool {
	switch {
	case step.Handover == handover.Begun:
		if len(p.jobs) == 0 || p.jobs[0] != step.At {
			return false
		}
		p.jobs = p.jobs[1:]
	case step.Handover != handover.End || step.Code != wire.None:
		*p = permit{question: step.ID}
	}
	return true
}

// begin returns the node's answer to the step Begin, or OK if the message has a permit.
func (r *round) begin(m *Message) (_ wire.Code, attempt int) {
	c := r.s.c
	if !c.callsNode.Load() && r.send(&wire.Frame{Handover: handover.Begun, At: m.At}, nil) {
		return wire.OK, 1
	}
	return r.ask(c.handlerContext(), wire.Frame{Handover: handover.Begin, At: m.At, Count: r.number})
}

// takePermit handles the steps Permit and Revoke. It ignores one that has crossed the end of its permit.
func (s *session) takePermit(f *wire.Frame) {
	u := s.c.unread.Load()
	if u == nil {
		return
	}
	r := u.round.Load()
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	switch {
	case r == nil || r.s != s || r.permit.question != f.ID:
	case f.Handover == handover.Permit:
		r.permit.jobs = append(r.permit.jobs, f.At)
	default:
		r.permit = permit{}
		s.out.append(&wire.Frame{Type: wire.TypePing, Handover: handover.Waive})
		s.kickLocked()
	}
}
