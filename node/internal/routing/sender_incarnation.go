package routing

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
)

// A message may wait in a queue while its node loses the lease, for example in a pause. Its sender
// may then have a successor on another node, whose messages it must not follow.

// leasePauses are between a waiting message's looks for the lease.
var leasePauses = backoff.Every(10 * time.Millisecond)

// incarnationOf returns the incarnation in which s holds its id, or nil if s holds none.
func (r *Router) incarnationOf(s Sender) *Incarnation {
	if _, holds := origin(s).(Session); !holds {
		return nil
	}
	return r.Incarnation()
}

// origin returns who sent a message, also for one device's part of it and for a traced one.
func origin(s Sender) Sender {
	if part, ok := s.(*device); ok {
		s = part.sender
	}
	if traced, ok := s.(*followed); ok {
		return traced.Sender
	}
	return s
}

// replaced reports whether another program has taken over the id of s. A client that only moves or
// leaves still wants its messages sent.
func replaced(s Sender) bool {
	h, ok := origin(s).(Session)
	return ok && h.CloseCode() == wire.Replaced
}

// awaitSender reports whether a message that has waited may still leave: before its deadline, and
// while its sender owns its id under the lease. It waits while that lease may come back.
func (r *Router) awaitSender(s Sender, incarnation *Incarnation, deadline time.Duration) bool {
	for try := 0; clock.Now() < deadline; try++ {
		leased := r.Lease.Likely() // first: the next incarnation has a lease too
		switch {
		case incarnation == nil:
			return true
		case r.Incarnation() != incarnation, replaced(s):
			return false
		case leased:
			return true
		case !r.waiting.SleepWithin(r.ctx, leasePauses, try, deadline-clock.Now()):
			return false
		}
	}
	return false
}

// confirmLater holds back the result Delivered of a message to many until the lease is back. No flush waits for an
// incarnation that has expired, but its lanes outlive it. So the message may have reached a replay list that its client
// had already fetched. A sender whose session ends with the incarnation repeats the message at another node.
func (p groupPart) confirmLater(counter uint64, delivered wire.Outcome) {
	unknown := delivered
	unknown.Code, unknown.Text = wire.Unknown, "the sender's node lost its lease, so clients that have moved may lack the message"
	code := p.r.start(&p.r.groups.unconfirmed, func() {
		if p.r.awaitSender(p.sender, p.chosenIn, p.deadline) {
			p.r.tell(p.sender, counter, delivered)
		} else {
			p.r.tell(p.sender, counter, unknown)
		}
	})
	if code != wire.None {
		p.r.tell(p.sender, counter, unknown)
	}
}

// endUnsent ends a message that awaitSender has stopped.
func (r *Router) endUnsent(f *inFlight) {
	if r.inFlight.take(f.ref) == nil {
		return
	}
	o := timedOut(f)
	if clock.Now() < f.deadline {
		o.Text = textSenderGone
	}
	if r.ctx.Err() != nil {
		o = refusedWith(wire.Unknown)
	}
	r.ended(f, 0, o)
}

const textSenderGone = "the sender lost its id while the message waited"
