package gateway

import (
	"time"

	"imroute/mesh/wire"
)

// deadlines has the times at which a session must end, on the clock of Gateway.now. Session.mu guards it.
//
// Invariant: the session's one timer fires no later than its next deadline. So whoever brings a deadline forward calls
// Session.rearmLocked. One that moves back needs nothing: the timer fires early, and is set again.
type deadlines struct {
	timer   timer         // nil before run and after Close
	timerAt time.Duration // when timer fires

	tokenEnds  time.Duration // 0: never
	goawayAt   time.Duration // 0: never
	goawayCode wire.Code     // with which the session then ends
}

func (d *deadlines) stopTimer() {
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
}

// nextDeadlineLocked returns when the session needs its timer next.
func (s *Session) nextDeadlineLocked() time.Duration {
	switch s.phase {
	case handshaking:
		return s.since.Sub(s.g.start) + s.g.cfg.handshakeTimeout
	case loggingIn: // the login's context has the deadline
		return s.g.now() + s.g.cfg.LoginTimeout
	case carrying:
		return never
	}
	at := min(s.out.deadlineLocked(), s.carrier.lapsesLocked())
	if s.tokenEnds != 0 {
		at = min(at, s.tokenEnds)
	}
	if s.goawayAt != 0 {
		at = min(at, s.goawayEndsLocked())
	}
	return at
}

// rearmLocked sets the timer for the next deadline.
func (s *Session) rearmLocked() {
	at := s.nextDeadlineLocked()
	if s.closing || at == s.timerAt || !s.out.needsTimerLocked(at) {
		return
	}
	s.timerAt = at
	if wait := at - s.g.now(); s.timer == nil {
		s.timer = s.g.cfg.clock.AfterFunc(wait, s.onTimer)
	} else {
		s.timer.Reset(wait)
	}
}

// onTimer does what is due and sets the timer for the next deadline. It runs on a goroutine of its
// own.
func (s *Session) onTimer() {
	now := s.g.now()
	var due []receipt
	s.mu.Lock()
	if s.closing {
		s.mu.Unlock()
		return
	}
	s.g.wg.Add(1) // safe while the session is not closing: its read goroutine still counts
	defer s.g.wg.Done()
	code, text := s.out.checkLineLocked(now)
	switch {
	case s.phase == handshaking:
		code, text = wire.LoginTimeout, "no login frame within "+s.g.cfg.handshakeTimeout.String()
	case code != wire.None:
	case s.phase == open && now >= s.carrier.lapsesLocked():
		code, text = wire.LeaseLost, "the lease of this connection has ended: send ping with sent twice per second"
	case s.tokenEnds != 0 && now >= s.tokenEnds:
		code, text = wire.TokenExpired, "log in again with a new token, and renew tokens before they expire"
	case s.goawayAt != 0 && now >= s.goawayEndsLocked():
		code = s.goawayCode
	default:
		due = s.expireUnackedLocked(now, due)
		s.dedupe.age(now)
		s.timerAt = 0
		s.rearmLocked()
	}
	s.mu.Unlock()
	sendReceipts(due)
	if code != wire.None {
		s.Close(code, text)
	}
}
