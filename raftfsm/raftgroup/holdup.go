package raftgroup

import "time"

// holdup measures how much the leader's disk delays the answers of one follower.
//
// A round trip also includes the waits for a processor, which on a busy machine hide how fast the
// follower's disk is. So the leader's writes count as slow beyond ten times the quickest round
// trip. They must also take twice as long as their own round trips, or disks that are all slow at
// times would pass the leadership around.
type holdup struct {
	excess   time.Duration // the sum over slow writes; faster ones lower it, down to 0
	quickest time.Duration // round trip since excess was 0
}

// note takes the time until the follower had answered, and until the leader's write had ended too.
func (h *holdup) note(roundTrip, total time.Duration) {
	if h.excess == 0 || roundTrip < h.quickest {
		h.quickest = roundTrip
	}
	allowed := max(10*h.quickest, 2*roundTrip)
	h.excess = max(h.excess+total-allowed, 0)
}

// tooLong reports whether the follower should lead instead.
func (h holdup) tooLong() bool { return h.excess > time.Second }
