package gateway

import (
	"context"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
)

// A client that makes progress keeps its connection, however slow its line is. Two things are
// progress: a byte that arrives, and a byte that the client takes after it had to wait. A byte that
// leaves at once proves nothing, because the kernel of a frozen client takes it too.

const (
	// lookEvery is the pause between two looks at a line that is busy.
	lookEvery = time.Second

	// watchAfter is after how many written bytes the session looks whether they have left.
	watchAfter = 16 << 10

	// leastBacklog is how many bytes must wait in the kernel for a line to be behind. Fewer may
	// simply be on their way.
	leastBacklog = 4 << 10

	// deadlineSlack is how much earlier than necessary the deadline of a write may be. Moving the
	// deadline for each write would cost more than encoding most messages.
	deadlineSlack = lookEvery / 2

	// mostGrace bounds the extra silence in a transfer. It stays below the margin of package keep for
	// connections that are broken unnoticed.
	mostGrace = 15 * time.Second

	// leasePoll is how often an unfinished write asks for the lease that it has lost.
	leasePoll = 10 * time.Millisecond
)

// load is what the writer is writing.
type load uint8

const (
	nothing load = iota
	answers
	messages // they need the lease
	farewell // see lastWords; it has until Session.writeBy
)

// backlog is what a session knows of the bytes that it has written. Guarded by Session.mu.
type backlog struct {
	taken   uint32 // Transport.Progress at the last look
	movedIn uint32 // the heardTick in which a backlog moved last; 0: never
	unseen  uint16 // bytes written since then, up to watchAfter
	watched bool   // the session's timer is set for another look
	behind  bool   // bytes waited at the last look
}

// hear notes a sign of life.
func (s *Session) hear() {
	if now := int64(s.g.coarseNow()); s.heard.Load() < now {
		s.heard.Store(now)
	}
}

// heardTick returns the tick of the last sign of life, counted from 1.
func (s *Session) heardTick() uint32 { return uint32(time.Duration(s.heard.Load())/tick) + 1 }

// A client may not see how much of its upload has arrived, and its ping waits behind the rest. If it
// asks for progress, it gets a pong when both so many bytes have arrived and so many ticks have passed.
const (
	pongAfterBytes = 4 << 10
	pongAfterTicks = 2
)

// upload is what a session knows of the bytes that it reads. Only the read goroutine changes it.
type upload struct {
	nextTick atomic.Uint32 // no pong is due before; 0: none ever was
	arrived  uint16        // bytes since a pong was due, up to pongAfterBytes
	shown    bool          // the login has asked for progress
}

// received notes that n bytes have arrived.
func (s *Session) received(n int) {
	s.hear()
	u := &s.upload
	u.arrived = uint16(min(int(u.arrived)+n, pongAfterBytes))
	now := uint32(s.g.coarseNow() / tick)
	if u.arrived < pongAfterBytes || now < u.nextTick.Load() {
		return
	}
	u.arrived = 0
	if s.Epoch() == 0 { // nothing precedes welcome
		return
	}
	u.nextTick.Store(now + pongAfterTicks)
	if u.shown {
		s.patientUntil.Store(0)
		s.control(&wire.Frame{Type: wire.TypePong, Clock: clockField()})
	}
}

// wasUploading reports whether many bytes were arriving when the client was heard last.
func (s *Session) wasUploading() bool {
	due := time.Duration(s.upload.nextTick.Load()) * tick
	return due != 0 && time.Duration(s.heard.Load()) < due+2*lookEvery
}

// beginWriteLocked precedes the write of a chunk. left is the rest of the lease, or 0 if none is needed.
func (s *Session) beginWriteLocked(c *chunk, what load, left time.Duration) {
	s.sending = what
	if s.conn.front == slots { // the connection has the deadline and the backlog
		return
	}
	s.rhythm.Gathered(len(c.items))
	s.allowWriteLocked(left)
	b := &s.backlog
	if b.watched {
		return
	}
	b.unseen += uint16(min(c.cost(), watchAfter))
	if b.unseen >= watchAfter && s.phase == open {
		b.unseen, b.watched = 0, true
		s.rearmLocked()
	}
}

// lookLocked counts it as a sign of life if a backlog has moved since the last look.
func (s *Session) lookLocked() {
	b := &s.backlog
	if !b.watched {
		return
	}
	taken, waiting := s.conn.Progress()
	if b.behind && taken != b.taken {
		s.hear()
		b.movedIn = s.heardTick()
	}
	b.taken, b.behind = taken, waiting >= leastBacklog || s.sending != nothing
	b.watched = b.behind
	s.endSpillLocked()
}

// silenceLocked returns how long the session may go without a sign of life. TCP doubles its pause
// after each loss, so a transfer resumes well after its line is back, and gets half as much again.
//
// With a protocol, the client chooses its idle time, which may be too short to see it read: its kernel
// takes a backlog in large steps, and still holds the last one when the backlog is gone. So a client
// that was last seen reading gets at least as long as a write does.
func (s *Session) silenceLocked() time.Duration {
	b := &s.backlog
	switch {
	case s.spoken == nil && (b.behind || s.wasUploading()):
		return s.idle() + min(s.idle()/2, mostGrace)
	case s.spoken != nil && b.movedIn == s.heardTick():
		return max(s.idle(), s.g.cfg.writeTimeout)
	}
	return s.idle()
}

// allowWriteLocked sets the connection's write deadline: the next look at the line, or the end of the
// lease (in `left`, if positive). Then mayGoOn decides.
func (s *Session) allowWriteLocked(left time.Duration) {
	if left <= 0 || left > lookEvery {
		left = lookEvery
	}
	by := time.Now().Add(left) // sockets use the system clock
	if s.writeBy.After(by) || by.Sub(s.writeBy) > min(deadlineSlack, left/2) {
		if left == lookEvery { // the deadline's timer fires even after the write, so sessions share that wake-up
			by = by.Add(-sinceTick(by))
		}
		s.writeBy = by
		s.conn.SetWriteDeadline(by)
	}
}

// mayGoOn implements front.Session. Without a lease, the rest of a message waits like any other
// message, and the time counts as stalled. mayGoOn also serves what the transport writes by itself,
// such as a pong.
func (s *Session) mayGoOn(stalled time.Duration) bool {
	for try := 0; stalled < s.g.cfg.writeTimeout; try++ {
		left := s.g.cfg.Backend.LeaseLeft()
		s.mu.Lock()
		closing, allowed := s.closing, left > 0 || s.sending != messages
		inTime := s.sending == farewell && time.Now().Before(s.writeBy)
		if allowed && !closing {
			s.allowWriteLocked(left) // under the lock, so that it cannot undo the interrupt of Close
			if stalled >= stuckAfter {
				s.spillIfStuckLocked()
			}
		}
		s.mu.Unlock()
		if closing || allowed {
			return !closing || inTime
		}
		began := time.Now()
		s.g.leaseless.SleepWithin(context.Background(), backoff.Every(leasePoll), try, tick) // a fence may be waiting
		stalled += min(time.Since(began), lookEvery)                                         // more would be a pause of the process
	}
	return false
}
