package gateway

import (
	"time"

	"imroute/mesh/wire"
	mqttmessage "imroute/node/internal/routing/message"
	"imroute/node/internal/seam"
	"imroute/node/own"
)

// DeliverCast puts c into the session's queue, by reference. Codes and receipts are those of
// Deliver, with one exception. After messages without ack, a repeat looks like a message that was
// overtaken: it is dropped, or answered Unknown if it asks for an ack.
func (s *Session) DeliverCast(c *own.Cast) wire.Code {
	if len(c.Frame.Frame().Payload) > s.g.cfg.MaxPayload {
		s.g.st.drop(DropTooLarge, 1)
		return wire.TooLarge
	}
	cork := seam.CorkOf[*own.Cork](c.Receipt)
	if s.spoken != nil {
		return s.castLetter(c, cork)
	}
	return s.queueCast(c, cork)
}

// queueCast is DeliverCast for a session with a codec.
func (s *Session) queueCast(c *own.Cast, cork *own.Cork) wire.Code {
	f := c.Frame.Frame()
	if mqttmessage.IsAgain(f.Props, f.ID) {
		return wire.NotOwner
	}
	o := offer{
		id: wire.MessageID{Instance: f.Instance, Counter: f.ID}, repeats: inOrder, cast: c,
		ack: c.Ack, confirm: confirmOf(c.Ack), waiter: waiter{c.Receipt, c.Ref}, expires: s.expiryOfCast(c),
	}
	if c.Ack == wire.AckNone {
		o.repeats = withoutResult
	}
	return s.queueShared(c.Frame, &o, cork)
}

// expiryOfCast is expiryOf for a cast.
func (s *Session) expiryOfCast(c *own.Cast) time.Duration {
	if c.Deadline.IsZero() {
		return 0
	}
	return c.Deadline.Sub(s.g.start)
}

// queueShared queues a frame by reference, for a session with a codec.
func (s *Session) queueShared(f *wire.Shared, o *offer, cork *own.Cork) wire.Code {
	s.describe(o, f.Frame())
	s.mu.Lock()
	o.size, o.shared = s.conn.SharedSize(f, s.epoch), f
	code, admitted := s.admitLocked(o)
	if admitted {
		s.addSharedLocked(f, o.size, s.acceptLocked(o))
		s.wakeTogetherLocked(cork)
	} else if o.cast != nil {
		code = s.castRefusedLocked(o, code)
	}
	s.mu.Unlock()
	tell(o.notes)
	return code
}

// describe gives an offer what operators see of a frame, if that is a message.
func (s *Session) describe(o *offer, f *wire.Frame) {
	if f.Type == wire.TypeDeliver {
		o.from, o.payload, o.trace = f.From, len(f.Payload), s.stepOf(f)
	}
}
