package gate

import (
	"runtime"
	"runtime/metrics"
	"time"
)

const (
	// readyPerProc is how many goroutines may wait for each processor before the process counts as busy.
	readyPerProc = 4

	// A wait for the scheduler below harmlessLag endangers nothing, however many goroutines are ready.
	harmlessLag = 5 * time.Millisecond

	// maxYieldTime bounds one yield, so that clients get through however busy the process stays.
	maxYieldTime = 50 * time.Millisecond
)

// busy reports whether goroutines queue for the processors. Other processes that take the machine's time
// matter only if this one falls behind.
func busy() bool {
	ready := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(ready)
	return ready[0].Value.Uint64() > uint64(readyPerProc*runtime.GOMAXPROCS(0))
}

// yield lets other goroutines run while the process is busy, and returns for how long they have held it
// up, at most maxYieldTime. It never leaves a processor idle.
func yield() (held time.Duration) {
	for held < maxYieldTime && busy() {
		began := time.Now()
		runtime.Gosched()
		lag := time.Since(began)
		if lag < harmlessLag {
			break
		}
		held += lag
	}
	return min(held, maxYieldTime)
}
