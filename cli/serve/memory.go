package serve

import (
	"context"
	"runtime"
	"runtime/debug"
	"time"
)

// A login leaves several times more garbage than its idle session needs. After a crowd of clients
// the runtime would keep that memory, because an idle node hardly ever collects garbage.
const (
	crowdSize  = 2000 // new sessions that are a crowd
	crowdEnd   = 50   // a crowd has ended when fewer arrive between two checks
	crowdCheck = time.Second
)

// crowd notices the end of a crowd of logins. Each session has a goroutine, so it counts those.
type crowd struct {
	least int // goroutines: the fewest since the last crowd
	last  int // at the last check
}

// ended takes the present number of goroutines.
func (c *crowd) ended(goroutines int) bool {
	steady := max(goroutines-c.last, c.last-goroutines) < crowdEnd
	c.least, c.last = min(c.least, goroutines), goroutines
	if !steady || goroutines-c.least < crowdSize {
		return false
	}
	c.least = goroutines
	return true
}

// freeAfterCrowds returns memory to the system after each crowd, until ctx ends.
func freeAfterCrowds(ctx context.Context) {
	tick := time.NewTicker(crowdCheck)
	defer tick.Stop()
	var c crowd
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if c.ended(runtime.NumGoroutine()) {
			debug.FreeOSMemory()
		}
	}
}
