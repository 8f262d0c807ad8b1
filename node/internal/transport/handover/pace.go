package handover

import "time"

// This file has the pace at which a node or a guest that drains gives up the ids of its program.

const (
	// DrainGrace is the time that an id has to finish after its turn.
	DrainGrace = 10 * time.Second
	// maxPause between two ids keeps the drain of a few ids short.
	maxPause = 50 * time.Millisecond
)

// TurnsTime returns after how much of a drain's time the last id has its turn. That id gets its grace within the drain,
// if there is enough time.
func TurnsTime(drain time.Duration) time.Duration { return max(drain-DrainGrace-time.Second, drain/4) }

// Pause returns the time between two turns, if so many ids have to go within left.
func Pause(left time.Duration, ids int) time.Duration {
	return min(max(left, 0)/time.Duration(ids), maxPause)
}
