package overload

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

// schedulerLag returns how long the caller waits behind all goroutines that are ready, or 0 if there are few.
func schedulerLag() time.Duration {
	if !busy() {
		return 0
	}
	began := time.Now()
	runtime.Gosched()
	return time.Since(began)
}

// yield lets other goroutines run while the process is busy. It returns for how long the node's own work has held
// it up, at most maxYieldTime, and the lag that other work causes. It never leaves a processor idle.
func (g *Gate) yield() (held, foreign time.Duration) {
	for held < maxYieldTime {
		lag := g.measureLag()
		if lag-g.tolerated() >= harmlessLag {
			g.learnForeignLag(lag)
		}
		if lag -= g.tolerated(); lag < harmlessLag {
			break
		}
		held += lag
	}
	return min(held, maxYieldTime), g.tolerated() / 2
}
