package overload

import (
	"sync/atomic"
	"time"
)

const (
	// A lag counts as foreign if it outlasts this many rounds of the scheduler in one pause.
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
// clients would wait for nothing. The gate therefore extends a pause now and then, until the work that it has
// admitted is done. The lag that remains is foreign, and the gate reacts only to what exceeds twice that. The
// estimate falls with any shorter sample, so it ends with the program's work. It does not count while the lease is
// overdue: then the node needs all the time that it can get.
type foreignLag struct {
	requests  atomic.Uint64 // about so many have passed the gate
	estimate  atomic.Int64  // a time.Duration
	restUntil atomic.Int64  // no pause is extended before, on the clock of Gate.now
}

// measureLag returns the scheduler's lag, and lowers the estimate of the foreign one towards it.
func (g *Gate) measureLag() time.Duration {
	lag := g.schedulerLag()
	switch estimate := time.Duration(g.foreign.estimate.Load()); {
	case estimate == 0 || lag >= estimate:
	case lag < leastForeign:
		g.foreign.estimate.Store(0)
	default:
		g.foreign.estimate.Store(int64(estimate+lag) / 2) // samples vary, so a single one does not decide
	}
	return lag
}

// learnForeignLag extends a pause that has met a lag. It learns nothing if requests pass in the meantime.
func (g *Gate) learnForeignLag(lag time.Duration) {
	f := &g.foreign
	if !g.cfg.Shared || lag < leastForeign || g.before(&f.restUntil) || g.cfg.Host.Overdue() {
		return
	}
	before := f.requests.Load()
	for n := 1; n < foreignSamples && lag >= leastForeign; n++ {
		lag = min(lag, g.measureLag())
	}
	if lag >= leastForeign && f.requests.Load()-before <= fewRequests {
		f.estimate.Store(int64(lag))
	}
	g.prolong(&f.restUntil)
}

// tolerated returns how much lag says nothing about the node's own load.
func (g *Gate) tolerated() time.Duration {
	estimate := time.Duration(g.foreign.estimate.Load())
	if estimate == 0 || g.cfg.Host.Overdue() {
		return 0
	}
	return 2 * estimate
}
