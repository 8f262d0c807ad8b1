package lane

import (
	"imroute/mesh/wire"
)

// A message may wait in the log of a lane for as long as the peer is cut off, and then in the
// network or in a peer that stands still. So its record holds a deadline instead of the time that
// is left. The deadline is on the writer's clock, and clock records tell the reader that clock.

// millis is the present time of this node's clock, in milliseconds.
func (s *Session) millis() int64 {
	return s.cfg.Handler.Clock().Milliseconds()
}

// deadline returns the field of a record for a message that has left milliseconds.
func (s *Session) deadline(left uint32) uint32 {
	if left == 0 { // spares reading the clock
		return 0
	}
	return wire.Deadline(left, s.millis())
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
	if cap(a.scratch)-len(a.scratch) < headBytes+clockBytes {
		return false
	}
	a.scratch = appendNumbers(a.scratch, kindClock, uint64(a.s.millis()))
	return true
}
