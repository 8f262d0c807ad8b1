package ownership

import (
	"runtime"
	"time"
)

// This file delays a crowd, so that a busy machine still serves its other
// work in time.

const (
	nap = time.Millisecond

	// late is how much longer than asked a nap may take. A longer one means that the processor is
	// busy, and that every message waits as long as the nap did.
	late = 2 * time.Millisecond

	// Calls that pass in a second, for each processor. Even on a busy machine, a crowd of clients
	// has to log in within seconds.
	least = 1_000
	first = 5 * least
	most  = 500 * least

	// catchUp bounds the calls that pass together after a nap that took too long.
	catchUp = 32 * time.Millisecond

	// A nap longer than overloaded means that heartbeats and leases are late too. The node would soon lose
	// the clients that it has, so the rate falls below least, down to trickle.
	overloaded = catchUp
	trickle    = 50
)

// Pacer delays the callers of Next now and then. A few calls pass at once. In a crowd, some calls
// nap for a millisecond, and under overload most do. A Pacer is for one goroutine at a time; the zero
// value is ready.
type Pacer struct {
	procs  float64 // 0 before the first call
	rate   float64 // calls a second, for all processors
	tokens float64
}

// Next returns when the next call may pass. It reports whether the processor proved to be busy.
func (p *Pacer) Next() (short bool) {
	if p.procs == 0 {
		p.procs = float64(min(runtime.GOMAXPROCS(0), runtime.NumCPU()))
		p.rate, p.tokens = p.procs*first, p.atLeast()
	}
	if p.tokens--; p.tokens >= 0 {
		return false
	}
	start := time.Now()
	time.Sleep(nap)
	runtime.Gosched() // wait behind all goroutines that are ready to run
	return p.napped(time.Since(start))
}

// napped adapts the rate to how long a nap took.
func (p *Pacer) napped(took time.Duration) (short bool) {
	short = took > nap+late
	switch {
	case took > overloaded:
		p.rate = max(min(p.rate, p.procs*least)/2, p.procs*trickle)
	case p.rate < p.procs*least:
		p.rate *= 1.05
	case short:
		p.rate = max(p.rate/2, p.procs*least)
	default:
		p.rate = min(p.rate*1.02, p.procs*most)
	}
	p.tokens = min(p.rate*took.Seconds(), max(p.atLeast(), p.rate*nap.Seconds())) - 1
	return short
}

// atLeast returns how many calls may always pass together.
func (p *Pacer) atLeast() float64 { return p.procs * least * catchUp.Seconds() }
