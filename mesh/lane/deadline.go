package lane

import (
	"time"

	"imroute/mesh/wire"
)

// A message may wait in the log of a lane for as long as the peer is cut off, and then in the
// network or in a peer that stands still. So its record holds a deadline instead of the time that
// is left. The deadline is on the writer's clock, and clock records tell the reader that clock.

// millis is the present time of this node's clock, in milliseconds.
func (s *Session) millis() int64 {
	now, _ := s.cfg.Handler.Clock()
	return int64(now / time.Millisecond)
}

// deadline returns the field of a record for a message that has left milliseconds. Before the
// cluster has agreed on deadlines, that is the time left.
func (s *Session) deadline(left uint32) uint32 {
	if left == 0 { // spares reading the clock
		return 0
	}
	now, agreed := s.cfg.Handler.Clock()
	if !agreed {
		return left
	}
	return wire.Deadline(left, int64(now/time.Millisecond))
}

// remaining replaces a deadline in m by the time left, if now is the time of the clock that the
// deadline is on. It returns false if the deadline has passed.
func remaining(m *wire.Forward, now int64) (in bool) {
	m.LeftMS, in = wire.TimeLeft(m.LeftMS, now)
	return in
}

// clockLocked puts this node's time before messages. If scratch has no room, it returns false, and
// the writer comes back at once.
func (a *attachment) clockLocked() bool {
	now, agreed := a.s.cfg.Handler.Clock()
	if !agreed {
		return true
	}
	if cap(a.scratch)-len(a.scratch) < headBytes+clockBytes {
		return false
	}
	a.scratch = appendNumbers(a.scratch, kindClock, uint64(now/time.Millisecond))
	return true
}
