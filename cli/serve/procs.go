package serve

import (
	"context"
	"os"
	"runtime"
	"time"

	"imroute/node"
)

// Go runs as many goroutines at once as there are cores, and lets each run for up to 10 ms. On two
// cores a busy store takes both places, so live messages wait for it. With more places the kernel
// decides, which prefers a thread that has just woken up. That halves their p99, and the store is
// as fast either way. Other loads keep Go's default.
const (
	fewCores  = 2
	busyProcs = 6 // GOMAXPROCS while the store is busy

	storeCheck  = 250 * time.Millisecond
	busyChanges = 400 // between two checks
	calmChecks  = 20  // in a row that end a busy time
)

// storeLoad tells whether a store is busy.
type storeLoad struct {
	position uint64 // at the last check
	left     int    // checks until the store counts as calm
}

// busy takes the position of the store at a check.
func (l *storeLoad) busy(position uint64) bool {
	l.left = max(l.left-1, 0)
	if l.position > 0 && position >= l.position+busyChanges {
		l.left = calmChecks
	}
	l.position = position
	return l.left > 0
}

// followStore raises GOMAXPROCS on a small machine while n's store is busy, until ctx ends. It does
// nothing if the operator has set GOMAXPROCS.
func followStore(ctx context.Context, n server) {
	store, has := n.(*node.Node)
	if !has || runtime.NumCPU() > fewCores || os.Getenv("GOMAXPROCS") != "" {
		return
	}
	tick := time.NewTicker(storeCheck)
	defer tick.Stop()
	var load storeLoad
	for raised := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		busy := load.busy(store.StorePosition())
		switch {
		case busy && !raised:
			runtime.GOMAXPROCS(busyProcs)
		case raised && !busy:
			runtime.SetDefaultGOMAXPROCS()
		}
		raised = busy
	}
}
