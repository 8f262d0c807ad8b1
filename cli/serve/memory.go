package serve

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// A login leaves several times more garbage than its idle session needs. After a crowd of clients
// the runtime would keep that memory, because an idle node hardly ever collects garbage.
const (
	crowdSize  = 2000 // new sessions that are a crowd
	crowdEnd   = 50   // a crowd has ended when fewer arrive between two checks
	crowdCheck = time.Second

	// A node that allocates busyBytes between two checks will collect its garbage anyway. Another collection
	// could cost an overloaded node its lease.
	busyBytes = 1 << 20
	// With busyQueue goroutines ready to run, a node may allocate little only because it is starved.
	busyQueue = 32
)

// crowd notices the end of a crowd of logins. Each session has a goroutine, so it counts those.
type crowd struct {
	least int // goroutines: the fewest since the last crowd
	last  int // at the last check

	allocated uint64 // bytes, up to the last check
}

// ended takes the present number of goroutines, and all bytes that the process has allocated.
func (c *crowd) ended(goroutines int, allocated uint64) bool {
	steady := max(goroutines-c.last, c.last-goroutines) < crowdEnd && allocated-c.allocated < busyBytes
	c.least, c.last, c.allocated = min(c.least, goroutines), goroutines, allocated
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
	samples := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/sched/goroutines/runnable:goroutines"}}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		metrics.Read(samples)
		allocated, runnable := samples[0].Value.Uint64(), samples[1].Value.Uint64()
		if runnable < busyQueue && c.ended(runtime.NumGoroutine(), allocated) {
			debug.FreeOSMemory()
		}
	}
}
