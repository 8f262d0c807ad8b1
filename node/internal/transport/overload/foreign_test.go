package overload

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// busyGate returns a gate in a process whose scheduler has the lag in the variable.
func busyGate(shared, overdue bool, lag *atomic.Int64) *Gate {
	g := newGate(overdue)
	g.cfg.Shared = shared
	g.schedulerLag = func() time.Duration {
		d := time.Duration(lag.Load())
		time.Sleep(d)
		return d
	}
	return g
}

// serve passes a burst of requests and logins, and returns how long that took.
func serve(g *Gate) time.Duration {
	began := time.Now()
	var all sync.WaitGroup
	for range 1000 {
		all.Go(func() { g.Throttle(nil) })
		all.Go(func() { g.Pass(Continuing) })
	}
	all.Wait()
	return time.Since(began)
}

func TestProgramsOwnWorkIsNoOverload(t *testing.T) {
	for name, row := range map[string]struct{ shared, overdue, overloaded bool }{
		"a busy program":              {shared: true},
		"a node in its own process":   {overloaded: true},
		"a program with a late lease": {shared: true, overdue: true, overloaded: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var lag atomic.Int64
			lag.Store(int64(160 * time.Millisecond))
			g := busyGate(row.shared, row.overdue, &lag)
			time.Sleep(time.Second)
			g.probe()
			if took := serve(g); took > 2*time.Second != row.overloaded || g.Shedding() != row.overloaded {
				t.Errorf("%s: the burst took %v; shedding %v", name, took, g.Shedding())
			}
		})
	}
}

func TestOverloadBesideABusyProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lag atomic.Int64
		g := busyGate(true, false, &lag)
		throttlesAt := func(d time.Duration) bool {
			lag.Store(int64(d))
			time.Sleep(2 * calmAfter)
			g.probe()
			return g.Throttling()
		}
		throttlesAt(160 * time.Millisecond)
		g.pauseTraffic()
		if throttlesAt(200*time.Millisecond) || !throttlesAt(time.Second) {
			t.Error("the gate does not react to exactly the lag beyond the program's")
		}
		if throttlesAt(0) || !throttlesAt(200*time.Millisecond) {
			t.Error("the program's lag is tolerated after its work has ended")
		}
	})
}

func TestLagOfRequestsIsNotForeign(t *testing.T) {
	for name, lagOf := range map[string]func(g *Gate, sample int) time.Duration{
		"admitted work that ends within the pause": func(_ *Gate, sample int) time.Duration { return time.Second >> (4 * sample) },
		"requests that go on passing": func(g *Gate, _ int) time.Duration {
			g.foreign.requests.Add(fewRequests)
			return time.Second
		},
	} {
		g, samples := newGate(false), 0
		g.cfg.Shared = true
		g.schedulerLag = func() time.Duration {
			samples++
			return lagOf(g, samples-1)
		}
		if g.pauseLogins(); samples != foreignSamples || g.tolerated() != 0 {
			t.Errorf("%s: %v are tolerated after %d samples", name, g.tolerated(), samples)
		}
	}
}
