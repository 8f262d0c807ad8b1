package routing

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/telemetry/refusal"
	"imroute/node/internal/telemetry/trace"
)

// Follow begins to trace a message if an operator wants that. It returns the Sender that must get
// the outcome. Send calls Follow itself. With stored, Follow calls FollowStored with the id in m.
func (r *Router) Follow(s Sender, m *wire.Forward, stored bool) Sender {
	id := wire.MessageID{Instance: m.Instance, Counter: m.Counter}
	if stored {
		return r.FollowStored(s, m, id)
	}
	if s = r.followAgain(s, m); !m.Traced {
		return s
	}
	if !published(m) { // the instance as recipients see it
		id.Instance = wire.MulticastSender(m.Instance, m.Kind, m.To)
	}
	return s.(*followed).begin(id)
}

// FollowStored traces a stored message under the id that its recipients see, which depends on its key. Such a message
// does not pass Send, so the returned Sender also counts its outcome.
func (r *Router) FollowStored(s Sender, m *wire.Forward, id wire.MessageID) Sender {
	if s = r.followAgain(&storing{s, &r.stats, clock.Now()}, m); !m.Traced {
		return s
	}
	return s.(*followed).begin(id)
}

// followAgain is Follow for a message that a lane gives back.
func (r *Router) followAgain(s Sender, m *wire.Forward) Sender {
	if m.Traced = r.Trace.Follows(m.Tenant, m.From, m.To, m.Trace); !m.Traced {
		return s
	}
	return &followed{Sender: s, log: r.Trace, step: trace.Of(admin.TraceTold, m)}
}

// followed is the sender of a traced message.
type followed struct {
	Sender
	log  *trace.Log
	step trace.Step
}

var _ Restricted = (*followed)(nil)

// begin records the first step.
func (f *followed) begin(id wire.MessageID) Sender {
	f.step.ID = id
	first := f.step
	first.Event = admin.TraceReceived
	f.log.Add(first)
	return f
}

// Ended records the outcome and passes it on.
func (f *followed) Ended(counter uint64, o wire.Outcome) {
	s := f.step
	s.Code, s.Text, s.Seq, s.Count = o.Code, o.Text, o.Seq, o.Count
	if q, ok := f.Sender.(Queuer); ok && o.Code == wire.Offline && q.Queued() {
		s.Code, s.Text = wire.Stored, "for persistent sessions"
	}
	if refusal.Is(o.Code) && f.hidesRefusal() {
		s.Event = admin.TraceRefused
	}
	f.log.Add(s)
	f.Sender.Ended(counter, o)
}

func (f *followed) hidesRefusal() bool {
	s := f.Sender
	if stored, ok := s.(*storing); ok {
		s = stored.Sender
	}
	h, ok := s.(Hider)
	return ok && h.HidesRefusal(f.step.Ack)
}

// MaySendTo implements Restricted.
func (f *followed) MaySendTo(client string) bool {
	limited, ok := f.Sender.(Restricted)
	return !ok || limited.MaySendTo(client)
}

// SeesCauses implements Restricted.
func (f *followed) SeesCauses() bool { return seesCauses(f.Sender) }

// note records a step of m. code says why it failed, if it did.
func (r *Router) note(event string, m *wire.Forward, code wire.Code) {
	if m.Traced {
		s := trace.Of(event, m)
		s.Code = code
		r.Trace.Add(s)
	}
}

// noteSent records that a traced message left for peer at the given time. code says why that failed.
func (r *Router) noteSent(m *wire.Forward, peer wire.NodeID, code wire.Code, at time.Duration) {
	s := trace.Of(admin.TraceSent, m)
	s.Peer, s.Code = peer, code
	r.Trace.AddAt(s, at)
}
