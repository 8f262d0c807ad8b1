package ownership

import (
	"runtime"
	"testing"
	"time"
)

// rateOf is how many a second pass while each nap takes that long.
func rateOf(t *testing.T, p *Pacer, took time.Duration, n int) float64 {
	t.Helper()
	if p.procs == 0 {
		p.Next()
	}
	naps := 0
	for range n {
		if p.tokens--; p.tokens >= 0 {
			continue
		}
		naps++
		if short := p.napped(took); short != (took > nap+late) {
			t.Fatalf("after a nap of %s the processor counts as busy: %v", took, short)
		}
	}
	if naps == 0 {
		t.Fatalf("%d passed without a nap", n)
	}
	return float64(n) / (time.Duration(naps) * took).Seconds()
}

// With processors to spare nobody waits to speak of; where they are short, the crowd gets in at the
// least rate, whatever it was before, and no slower for naps that take much too long; and it comes
// to an end.
func TestPacer(t *testing.T) {
	procs := float64(min(runtime.GOMAXPROCS(0), runtime.NumCPU()))
	floor, most := procs*least, procs*most
	var p Pacer
	rateOf(t, &p, nap, int(most))
	if got := rateOf(t, &p, nap, int(most)); got < most/2 {
		t.Errorf("%.0f a second passed with processors to spare, want %.0f", got, most)
	}
	rateOf(t, &p, 5*time.Millisecond, int(most))
	for _, took := range []time.Duration{nap + late + 1, 5 * time.Millisecond, catchUp} {
		if got := rateOf(t, &p, took, 10*int(floor)); got < 0.9*floor || got > 1.1*floor {
			t.Errorf("%.0f a second passed while a nap took %s, want %.0f", got, took, floor)
		}
	}
	rateOf(t, &p, nap, 10*int(floor))
	if got := rateOf(t, &p, nap, 10*int(floor)); got < 2*floor {
		t.Errorf("%.0f a second passed when the processors were free again, want more than %.0f", got, 2*floor)
	}
}

func TestOverloadSlowsACrowdToATrickle(t *testing.T) {
	var p Pacer
	rateOf(t, &p, 3*overloaded, 100_000)
	if got, want := rateOf(t, &p, 3*overloaded, 10_000), p.procs*trickle; got < 0.8*want || got > 1.2*want {
		t.Errorf("%.0f per second passed during an overload, want %.0f", got, want)
	}
	rateOf(t, &p, 5*time.Millisecond, int(p.procs*least))
	if got, want := rateOf(t, &p, 5*time.Millisecond, 100_000), p.procs*least; got < 0.9*want {
		t.Errorf("%.0f per second passed after the overload, want %.0f", got, want)
	}
}
