package lane

import (
	"sync"
	"time"
)

// A packet costs far more than a small record in it, and so does waking a goroutine. So the writer of a lane does not
// write every record. A lone one is written by its sender. While records are frequent, the first lane to a peer that gets
// one leads: its writer is woken, and also writes what the other lanes have got in the meantime, so that all share their
// packets. These writes never wait, so a lane that is blocked holds up no other.
//
// Invariant: whenever an idle lane has unwritten records, it is in its group's list, and the leader has yet to empty that.

const (
	// directBytes is the most that a sender writes itself. It fits into a packet with an ack.
	directBytes = 1000
	// directPause is the silence that must precede such a write.
	directPause = 100 * time.Microsecond
	// followBytes is the most that a lane leaves to the leader. It fits into attachment.scratch with an ack and a clock.
	followBytes = scratchBytes / 2
)

// tryStream is a Stream that can write without waiting. TryWriteAll writes all of p, or nothing and
// returns an error.
type tryStream interface{ TryWriteAll(p []byte) error }

// Group lets the lanes to one peer share packets. The zero value is ready.
type Group struct {
	mu        sync.Mutex // follows Session.mu
	lastWrite time.Time  // when a writer became idle, or a sender wrote directly
	led       bool       // a leader has been woken
	followers []*Session
}

// role says who writes the records of an idle lane.
type role uint8

const (
	alone role = iota // the sender
	leader
	follower
)

func (g *Group) noteWrite() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lastWrite = time.Now()
}

// join gives a role to an idle lane that has got its first record.
func (g *Group) join(s *Session, small bool) role {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.led {
		g.followers = append(g.followers, s)
		return follower
	}
	if now := time.Now(); small && now.Sub(g.lastWrite) >= directPause {
		g.lastWrite = now
		return alone
	}
	g.led = true
	return leader
}

// takeFollowers ends the turn of a leader.
func (g *Group) takeFollowers(buf []*Session) []*Session {
	g.mu.Lock()
	defer g.mu.Unlock()
	buf = append(buf, g.followers...)
	g.led, g.followers = false, g.followers[:0]
	return buf
}

// queuedLocked has a new record of n bytes written.
func (s *Session) queuedLocked(n int) {
	if !s.idle {
		return
	}
	s.idleBytes += n
	switch a := s.idleWriter; {
	case a == nil || a.try == nil || s.idleBytes > followBytes:
		s.wakeLocked()
	case s.role == alone:
		s.role = s.cfg.Group.join(s, n <= directBytes)
		if s.role == leader || s.role == alone && !a.tryDirectLocked() {
			s.wakeLocked()
		}
	}
}

// leadLocked writes the records of the followers, if this lane is their leader. It releases the lock meanwhile.
func (s *Session) leadLocked() {
	if s.role != leader {
		return
	}
	s.role = alone
	s.mu.Unlock()
	defer s.mu.Lock()
	var few [4]*Session // on the stack
	for _, f := range s.cfg.Group.takeFollowers(few[:0]) {
		f.mu.Lock()
		if f.role = alone; f.idle && (f.idleWriter == nil || f.idleBytes > 0 && !f.idleWriter.tryDirectLocked()) {
			f.wakeLocked()
		}
		f.mu.Unlock()
	}
}

// tryDirectLocked does the next round of an idle writer. It returns false if the writer must be
// woken.
func (a *attachment) tryDirectLocked() bool {
	s := a.s
	select {
	case <-a.done: // a stopped stream takes no more bytes
		return false
	default:
	}
	if s.statuses.pending() {
		a.takeLocked(&s.statuses)
	}
	a.ackLocked()
	if s.msgs.pending() && a.clockLocked() {
		a.takeLocked(&s.msgs)
	}
	if err := a.try.TryWriteAll(a.scratch); err != nil {
		a.rest = true // the writer waits for room, or gets the error
		return false
	}
	a.scratch, s.idleBytes = a.scratch[:0], 0
	return !s.statuses.pending() && !s.msgs.pending() // the records may lie in two chunks
}

// endDirect ends direct writes over this stream.
func (a *attachment) endDirect() {
	s := a.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.idleWriter == a {
		s.idleWriter = nil
	}
	s.leadLocked()
}
