package gateway

import (
	"math"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
)

// liveness has the client's signs of life, and the times at which its session must end, on the clock of Gateway.now.
//
// Invariant: the session's one timer fires no later than its next deadline, so whatever brings a deadline forward sets
// the timer again. A sign of life only moves one back, and so needs no lock: the timer fires early, and is set again.
type liveness struct {
	s *Session

	heard        atomic.Int64 // the last sign of life, on the coarse clock: see progress.go
	patientUntil atomic.Int64 // on the coarse clock: see PongEarly
	drainEnds    atomic.Int64 // how far a drain may put goawayAt off; 0: not at all
	background   atomic.Bool  // see InBackground
	askedToGo    atomic.Bool  // the client was sent goaway
	upload       upload

	// Guarded by Session.mu.
	timer      timer         // nil before the login and after Close
	timerAt    time.Duration // when timer fires
	tokenEnds  time.Duration // 0: never
	goawayAt   time.Duration // 0: never
	goawayCode wire.Code     // with which the session then ends
}

func (l *liveness) stopTimer() {
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
}

// closeAtLocked makes the session end with code at a time, in place of the former one. 0 means never.
func (l *liveness) closeAtLocked(at time.Duration, code wire.Code) {
	l.goawayAt, l.goawayCode = at, code
	l.rearmLocked()
}

// isTokenless reports whether the session has logged in without a token.
func (l *liveness) isTokenless() bool {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	return l.tokenEnds == 0
}

// nextDeadlineLocked returns when the session needs its timer next.
func (l *liveness) nextDeadlineLocked() time.Duration {
	s := l.s
	switch s.phase {
	case handshaking:
		return s.since + s.g.cfg.handshakeTimeout
	case loggingIn: // the login's context has the deadline
		return s.g.now() + s.g.cfg.LoginTimeout
	case carrying:
		return never
	}
	at := min(s.out.deadlineLocked(), s.carrier.lapsesLocked())
	if l.tokenEnds != 0 {
		at = min(at, l.tokenEnds)
	}
	if l.goawayAt != 0 {
		at = min(at, l.goawayEndsLocked())
	}
	return at
}

// rearmLocked sets the timer for the next deadline.
func (l *liveness) rearmLocked() {
	s := l.s
	at := l.nextDeadlineLocked()
	if s.closing || at == l.timerAt || !s.out.needsTimerLocked(at) {
		return
	}
	l.timerAt = at
	if wait := at - s.g.now(); l.timer == nil {
		l.timer = s.g.cfg.clock.AfterFunc(wait, l.onTimer)
	} else {
		l.timer.Reset(wait)
	}
}

// onTimer does what is due and sets the timer for the next deadline. It runs on a goroutine of its
// own.
func (l *liveness) onTimer() {
	s := l.s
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
	case l.tokenEnds != 0 && now >= l.tokenEnds:
		code, text = wire.TokenExpired, "log in again with a new token, and renew tokens before they expire"
	case l.goawayAt != 0 && now >= l.goawayEndsLocked():
		code = l.goawayCode
	default:
		due = s.outcomes.expireUnackedLocked(now, due)
		s.dedupe.age(now)
		l.timerAt = 0
		l.rearmLocked()
	}
	s.mu.Unlock()
	sendReceipts(due)
	if code != wire.None {
		s.Close(code, text)
	}
}

// GoawayTo is Goaway with the addresses to connect to, best first.
func (l *liveness) GoawayTo(code wire.Code, after time.Duration, addrs []string) {
	s := l.s
	f := wire.Frame{Type: wire.TypeGoaway, Code: code, TimeoutMS: uint32(min(after.Milliseconds(), 1<<32-1)), Addrs: addrs}
	l.askedToGo.Store(true)
	if !s.control(&f) || after <= 0 {
		return
	}
	s.mu.Lock()
	if wire.Code(s.g.refusing.Load()) == wire.Draining {
		l.drainEnds.Store(int64(s.g.now() + s.g.cfg.DrainTimeout))
	}
	l.closeAtLocked(s.g.now()+after, code)
	s.mu.Unlock()
}

// expireLocked notes when the session's token expires.
func (l *liveness) expireLocked(at time.Time) {
	l.tokenEnds = max(1, l.s.g.now()+min(at.Sub(l.s.g.timeOfDay()), never))
}

// tokenMSLocked returns the field token_ms, which is 0 only for a session without a token.
func (l *liveness) tokenMSLocked() uint32 {
	if l.tokenEnds == 0 {
		return 0
	}
	left := (l.tokenEnds - l.s.g.now()).Milliseconds()
	return uint32(min(max(left, 1), math.MaxUint32))
}
