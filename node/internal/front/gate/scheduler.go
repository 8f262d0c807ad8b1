package gate

import (
	"runtime"
	"runtime/metrics"
	"time"
)

const (
	// readyPerProc is how many goroutines may wait for each processor before the process counts as busy.
	readyPerProc = 4

	// These bound one yield, so that clients get through however busy the process stays.
	maxYields    = 16
	maxYieldTime = 50 * time.Millisecond
)

// busy reports whether goroutines queue for the processors. Other processes that take the machine's time
// matter only if this one falls behind.
func busy() bool {
	ready := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(ready)
	return ready[0].Value.Uint64() > uint64(readyPerProc*runtime.GOMAXPROCS(0))
}

// yield lets other goroutines run while the process is busy, and reports whether it was. It never leaves a
// processor idle.
func yield() bool {
	n, began := 0, time.Now()
	for ; n < maxYields && time.Since(began) < maxYieldTime && busy(); n++ {
		runtime.Gosched()
	}
	return n > 0
}
