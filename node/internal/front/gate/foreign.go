package gate

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A lag counts as foreign once this many samples in a row, with hardly any request, have shown it.
	foreignSamples = 3
	// fewRequests cannot cause a lag of their own.
	fewRequests = 2 * probeOneIn
	// A lag below leastForeign is shorter than two time slices of Go's scheduler.
	leastForeign = 20 * time.Millisecond
)

// foreignLag is the part of the scheduler's lag that the node's clients do not cause, such as that of a Go
// program's own encoders.
//
// The gate keeps the lag short by making clients wait. That cannot remove a lag which other goroutines cause, so
// clients would wait for nothing. The gate therefore learns the lag that remains while no client gets through,
// which is so in each of its pauses, and reacts only to what exceeds twice that. The estimate falls with any
// shorter sample, so it ends with the program's work. It does not count while the lease is overdue: then the node
// needs all the time that it can get.
type foreignLag struct {
	requests atomic.Uint64 // about so many have passed unthrottled
	estimate atomic.Int64  // a time.Duration

	mu      sync.Mutex
	samples int           // in a row, that were above the estimate and had few requests
	least   time.Duration // of these
}

// note takes a sample of the lag, during which so many requests have passed.
func (f *foreignLag) note(lag time.Duration, requests uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch estimate := time.Duration(f.estimate.Load()); {
	case lag < leastForeign:
		f.estimate.Store(0)
		f.samples = 0
	case lag <= estimate:
		f.estimate.Store(int64(estimate+lag) / 2) // samples vary, so a single one does not decide
		f.samples = 0
	case requests > fewRequests:
		f.samples = 0
	default:
		if f.samples++; f.samples == 1 || lag < f.least {
			f.least = lag
		}
		if f.samples == foreignSamples {
			f.estimate.Store(int64(f.least))
			f.samples = 0
		}
	}
}

// measureLag returns the scheduler's lag, and learns from it.
func (g *Gate) measureLag() time.Duration {
	before := g.foreign.requests.Load()
	lag := g.schedulerLag()
	if g.cfg.Shared {
		g.foreign.note(lag, g.foreign.requests.Load()-before)
	}
	return lag
}

// tolerated returns how much lag says nothing about the node's own load.
func (g *Gate) tolerated() time.Duration {
	estimate := time.Duration(g.foreign.estimate.Load())
	if estimate == 0 || g.cfg.Overdue() {
		return 0
	}
	return 2 * estimate
}
