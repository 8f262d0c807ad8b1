package gateway

import (
	"time"

	"imroute/mesh/wire"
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
	if s.spoken != nil {
		return s.castLetter(c)
	}
	s.mu.Lock()
	code, notes := s.castLocked(c, s.g.coarseNow())
	s.mu.Unlock()
	tell(notes)
	return code
}

func (s *Session) castLocked(c *own.Cast, now time.Duration) (wire.Code, []note) {
	if s.closing || s.epoch == 0 {
		s.g.st.drop(DropClosed, 1)
		return wire.NotOwner, nil
	}
	f := c.Frame.Frame()
	if f.Instance == 0 || f.ID == 0 || f.From == "" {
		return wire.BadRequest, nil // clients close the connection over such a frame
	}
	w := waiter{c.Receipt, c.Ref}
	var expires time.Duration
	if !c.Deadline.IsZero() {
		expires = c.Deadline.Sub(s.g.start)
	}
	state, from, first := s.dedupe.look(f.Instance, f.ID)
	if state != fresh {
		return s.notFreshLocked(state, first, c.Ack, w), nil
	}
	size := s.conn.SharedSize(c.Frame, s.epoch)
	code, notes := s.roomLocked(c.Ack, size, now)
	if code != wire.None {
		return code, notes
	}
	p := s.awaitLocked(wire.MessageID{Instance: f.Instance, Counter: f.ID}, c.Ack, w, expires)
	if p == nil {
		s.dedupe.passed(from, f.Instance, f.ID)
	} else {
		s.dedupe.took(from, f.Instance, f.ID, p)
	}
	s.dlv.addShared(c.Frame, size, p, expires)
	s.noteFrameLocked(f, p)
	s.wakeLocked()
	return wire.None, notes
}
