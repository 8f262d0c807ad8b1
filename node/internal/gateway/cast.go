package gateway

import (
	"iter"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
)

// DeliverMulticast puts c into the session's queue, by reference. Codes and receipts are those of
// Deliver, with one exception. After messages without ack, a repeat looks like a message that was
// overtaken: it is dropped, or answered Unknown if it asks for an ack.
func (s *Session) DeliverMulticast(c *ownership.Multicast) wire.Code {
	if len(c.Frame.Frame().Payload) > s.g.cfg.MaxPayload {
		s.g.st.drop(DropTooLarge, 1)
		return wire.TooLarge
	}
	if mqttmsg.IsForDevices(c.Frame.Frame().Props) && !s.IsDevice() {
		return wire.Gone
	}
	return s.proto.deliverMulticast(c, c.Cork())
}

// expiryOfMulticast is expiryOf for a cast.
func (s *Session) expiryOfMulticast(c *ownership.Multicast) time.Duration {
	if c.Deadline.IsZero() {
		return 0
	}
	return c.Deadline.Sub(s.g.start)
}

// describe gives an offer what operators see of a frame, if that is a message.
func (s *Session) describe(o *offer, f *wire.Frame) {
	if f.Type == wire.TypeDeliver {
		o.from, o.payload, o.trace = f.From, len(f.Payload), s.stepOf(f)
	}
}

// Recipients yields those of the Sessions that belong to a tenant and whose ids have a prefix. It visits no others.
func (g *Gateway) Recipients(tenant, prefix string) iter.Seq[routing.Session] {
	return func(yield func(routing.Session) bool) {
		for _, s := range g.byID.WithPrefix(tenant, prefix) {
			if s.isLoggedIn() && !yield(s) {
				return
			}
		}
	}
}
