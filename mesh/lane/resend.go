package lane

import "imroute/mesh/wire"

// Resender is a Handler that keeps some messages for the peer's next process. It could not send them again from
// Lost, because concurrent calls of Send would overtake them.
//
// Nothing is kept for a new session of the same process. That process may have taken the messages already, or one
// of them may be the reason why the session ended.
type Resender interface {
	// Resend reports whether an unacknowledged message goes to the new process, under a new number and without a
	// call of Lost. If it was sent, the former process may have taken it. Messages with a Context may be lost
	// without this call. m.LeftMS is not valid. Resend runs under the session's lock, so it must not call Send.
	Resend(s *Session, m *wire.Forward, sent bool) bool
}

// resendLocked copies the messages that r chooses from a detached list into the empty log, and returns their
// former numbers.
func (s *Session) resendLocked(r Resender, messages *chunk, acked, sent uint64) map[uint64]bool {
	resent := map[uint64]bool{}
	each(messages, acked, func(seq uint64, kind byte, body []byte) {
		if kind != kindMessage || wire.DecodeForward(body, &s.fwd) != nil || !r.Resend(s, &s.fwd, seq <= sent) {
			return
		}
		rec := append(s.msgs.room(headBytes + len(body))[:headBytes], body...)
		putHead(rec, kind, len(body))
		s.lastResent = s.msgs.commit(len(rec))
		resent[seq] = true
	})
	return resent
}
