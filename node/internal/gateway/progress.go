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

	// mostGrace bounds the extra silence in a transfer. It stays below the margin of package coordinator for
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
	farewell // see flushFinal; it has until socket.writeBy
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
func (l *liveness) hear() {
	if now := int64(l.s.g.coarseNow()); l.heard.Load() < now {
		l.heard.Store(now)
	}
}

// hearAt starts to count the silence of a session that opens.
func (l *liveness) hearAt(at time.Duration) { l.heard.Store(int64(at)) }

// heardTick returns the tick of the last sign of life, counted from 1.
func (l *liveness) heardTick() uint32 { return uint32(time.Duration(l.heard.Load())/tick) + 1 }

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

// Heard implements transport.Session.
func (o *socket) Heard(n int) { o.s.liveness.hearBytes(n) }

func (l *liveness) hearBytes(n int) {
	s := l.s
	l.hear()
	u := &l.upload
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
		l.patientUntil.Store(0)
		s.control(&wire.Frame{Type: wire.TypePong, Clock: clockField()})
	}
}

// offerProgress notes whether a login asks for such pongs.
func (l *liveness) offerProgress(login *wire.Frame) { l.upload.shown = login.Progress != 0 }

// wasUploading reports whether many bytes were arriving when the client was heard last.
func (l *liveness) wasUploading() bool {
	due := time.Duration(l.upload.nextTick.Load()) * tick
	return due != 0 && time.Duration(l.heard.Load()) < due+2*lookEvery
}

func (o *socket) beginWriteLocked(c *chunk, left time.Duration) {
	o.rhythm.Gathered(len(c.items))
	o.allowWriteLocked(left)
	b := &o.backlog
	if b.watched {
		return
	}
	b.unseen += uint16(min(c.cost(), watchAfter))
	if b.unseen >= watchAfter && o.s.phase == open {
		b.unseen, b.watched = 0, true
		o.s.liveness.rearmLocked()
	}
}

// lookLocked counts it as a sign of life if a backlog has moved since the last look.
func (o *socket) lookLocked() {
	s := o.s
	b := &o.backlog
	if !b.watched {
		return
	}
	taken, waiting := s.conn.Progress()
	if b.behind && taken != b.taken {
		s.liveness.hear()
		b.movedIn = s.liveness.heardTick()
	}
	b.taken, b.behind = taken, waiting >= leastBacklog || s.writer.sending != nothing
	b.watched = b.behind
	o.endSpillLocked()
}

// idleLimit says how long a client may be silent.
type idleLimit struct {
	idle    time.Duration // as a rule
	silence time.Duration // at present
	at      time.Duration // when that is over
}

// limitOf counts a silence from the last sign of life, which may be one tick old.
func (o *socket) limitOf(idle, silence time.Duration) idleLimit {
	return idleLimit{idle, silence, o.s.g.countFrom(time.Duration(o.s.liveness.heard.Load())) + silence + tick}
}

// idleLimitLocked gives a transfer half as much again. TCP doubles its pause after each loss, so a transfer resumes
// well after its line is back.
func (o *socket) idleLimitLocked() idleLimit {
	idle := o.s.g.cfg.Idle
	if o.backlog.behind || o.s.liveness.wasUploading() {
		return o.limitOf(idle, idle+min(idle/2, mostGrace))
	}
	return o.limitOf(idle, idle)
}

func (o *socket) deadlineLocked() time.Duration { return o.nextLookLocked(o.idleLimitLocked()) }

func (o *socket) nextLookLocked(limit idleLimit) time.Duration {
	if o.backlog.watched {
		return min(limit.at, o.s.g.now()+min(lookEvery, limit.idle/3))
	}
	return limit.at
}

func (o *socket) checkLineLocked(now time.Duration) (wire.Code, string) {
	o.lookLocked()
	return o.checkSilenceLocked(now, o.idleLimitLocked())
}

func (o *socket) checkSilenceLocked(now time.Duration, limit idleLimit) (wire.Code, string) {
	switch {
	case o.s.phase != open || now < limit.at:
		return wire.None, ""
	case o.backlog.behind && o.s.writer.sending != nothing:
		return wire.SlowReader, "nothing was read or received for " + limit.silence.String()
	}
	return wire.IdleTimeout, "nothing received for " + limit.idle.String() + ": send ping"
}

// allowWriteLocked sets the connection's write deadline: the next look at the line, or the end of the
// lease (in `left`, if positive). Then MayGoOn decides.
func (o *socket) allowWriteLocked(left time.Duration) {
	if left <= 0 || left > lookEvery {
		left = lookEvery
	}
	by := time.Now().Add(left) // sockets use the system clock
	if o.writeBy.After(by) || by.Sub(o.writeBy) > min(deadlineSlack, left/2) {
		if left == lookEvery { // the deadline's timer fires even after the write, so sessions share that wake-up
			by = by.Add(-sinceTick(by))
		}
		o.writeBy = by
		o.s.conn.SetWriteDeadline(by)
	}
}

// MayGoOn implements transport.Session. Without a lease, the rest of a message waits like any other
// message, and the time counts as stalled. MayGoOn also serves what the transport writes by itself,
// such as a pong.
func (o *socket) MayGoOn(stalled time.Duration) bool {
	s := o.s
	for try := 0; stalled < s.g.cfg.writeTimeout; try++ {
		left := s.g.cfg.Backend.LeaseLeft()
		s.mu.Lock()
		closing, allowed := s.closing, left > 0 || s.writer.sending != messages
		inTime := s.writer.sending == farewell && time.Now().Before(o.writeBy)
		if allowed && !closing {
			o.allowWriteLocked(left) // under the lock, so that it cannot undo the interrupt of Close
			if stalled >= stuckAfter {
				o.spillIfStuckLocked()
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
