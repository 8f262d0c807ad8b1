package leader

import (
	"sync"
	"time"
)

// longestStep is the most that an awakeClock advances between two readings. A leader reads it at
// least once per restTick.
const longestStep = 5 * expiryTick

// awakeClock is the time by which a leader ends leases. It leaves out the leader's own pauses, in which
// no renewal could arrive. It never runs faster than package clock, so it can only delay an end.
// The zero value is ready, and safe for concurrent use.
type awakeClock struct {
	mu         sync.Mutex
	last, time time.Duration
}

// read returns the time at the moment now of package clock. A reading that another one has overtaken
// counts as that later one.
func (c *awakeClock) read(now time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now > c.last {
		c.time += min(now-c.last, longestStep)
		c.last = now
	}
	return c.time
}
