package wire

import "time"

// MaxTimeout is the longest time-out that a message or a request may have.
const MaxTimeout = 60 * time.Second

// SlowUpload is the size of a payload above which the time-out may be longer, because it includes the upload. A
// node gives such a message at most MaxTimeout from its arrival.
const SlowUpload = 64 << 10

// CheckTimeout returns the error for a time-out that a message with so many bytes of payload cannot have, or nil.
func CheckTimeout(d time.Duration, payload int) *Error {
	if d > 0 && (d <= MaxTimeout || payload > SlowUpload && d < dated*time.Millisecond) {
		return nil
	}
	return Errorf(BadRequest, "time-out is %s: must be above 0 and at most %.0f s", d, MaxTimeout.Seconds())
}

// dated marks a deadline in a field for the time left. No time-out is long enough to have this
// bit. Deadlines are milliseconds of the reader's or the writer's clock, modulo dated.
const dated = 1 << 31

// Deadline returns the field for something that has left milliseconds, on a clock that says now. A
// field without time-out, or with a deadline already, stays as it is.
func Deadline(left uint32, now int64) uint32 {
	if left == 0 || left >= dated {
		return left
	}
	return dated | (uint32(now)+left)&^dated
}

// IsDeadline reports whether a field has a deadline, and not the time left.
func IsDeadline(field uint32) bool { return field&dated != 0 }

// ClockField is a clock in milliseconds as a field of a frame. Its readers count modulo dated.
func ClockField(now int64) uint32 { return uint32(now) &^ dated }

// TimeLeft returns the time left in a field, if the clock of its deadline says now. It returns
// false if the deadline has passed. A field without deadline is the time left.
func TimeLeft(field uint32, now int64) (left uint32, in bool) {
	if !IsDeadline(field) {
		return field, true
	}
	ms := int32((field-uint32(now))<<1) >> 1
	return uint32(max(ms, 0)), ms > 0
}

// PeerClock reads the clock of a connection's other end. A frame that waited in the network, or in
// a process that stood still, is known to be old, although no two clocks agree.
//
// The fastest frame of the last seconds counts as one that took no time. All times are in
// milliseconds; both clocks may have started at any moment. One goroutine may use a PeerClock. The
// zero value is ready.
type PeerClock struct {
	ahead [2]int64 // own time minus the peer's, at the fastest frame of the last span and this
	since int64    // start of this span
	heard bool
}

const (
	// clockSpan limits how long a clock that was set, or stood still, makes new frames look old.
	clockSpan = 5000
	// clockDrift is the time in which two clocks drift apart by one unit, at the most.
	clockDrift = 1000
)

// Heard notes that a frame arrived now which left when the peer's clock showed sent.
func (c *PeerClock) Heard(sent, now int64) {
	switch ahead := now - sent; {
	case !c.heard:
		*c = PeerClock{[2]int64{ahead, ahead}, now, true}
	case now-c.since >= clockSpan:
		c.ahead = [2]int64{c.ahead[1] + (now-c.since)/clockDrift, ahead}
		c.since = now
	default:
		c.ahead[1] = min(c.ahead[1], ahead)
	}
}

// Now returns the peer's time. It returns false before Heard.
func (c *PeerClock) Now(now int64) (int64, bool) { return now - min(c.ahead[0], c.ahead[1]), c.heard }
