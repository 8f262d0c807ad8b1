package backoff

import (
	"context"
	"math"
	"sync/atomic"
	"time"
)

// A fault makes thousands of clients or messages wait for the same thing, such as a lease. If each of them
// kept trying every few milliseconds, the node would have no processor time left to recover.

const (
	// perWaiter keeps the attempts of a crowd at about 1,000 per second, until its pauses reach crowdMax.
	perWaiter = time.Millisecond
	// crowdMax keeps a pause well below the usual time-outs, however large the crowd.
	crowdMax = time.Second
)

// Every returns a policy whose pauses grow only in a crowd.
func Every(pause time.Duration) Policy { return Policy{First: pause, Max: pause} }

// Among returns the policy for one of n callers that wait at the same time. The first pauses stay
// as they are, so a short wait still ends soon.
func (p Policy) Among(n int64) Policy {
	if longer := min(time.Duration(n)*perWaiter, crowdMax); longer > p.Max {
		p.Max, p.Jitter = longer, Below
	}
	return p
}

// Crowd counts the callers that pause at the same time. The zero value is ready, and safe for concurrent use.
type Crowd struct{ pausing atomic.Int64 }

// Sleep makes the pause after attempt number try, as one among the others. It returns false if ctx ends first.
func (c *Crowd) Sleep(ctx context.Context, p Policy, try int) bool {
	return c.SleepWithin(ctx, p, try, math.MaxInt64)
}

// SleepWithin is Sleep for a caller that has only so much time left. It leaves some for the next attempt.
func (c *Crowd) SleepWithin(ctx context.Context, p Policy, try int, left time.Duration) bool {
	defer c.pausing.Add(-1)
	pause := p.Among(c.pausing.Add(1)).Pause(try)
	select {
	case <-time.After(min(pause, left, max(left/4*3, p.First))):
		return true
	case <-ctx.Done():
		return false
	}
}
