package overload

import (
	"math/rand/v2"
	"runtime"
	"time"
)

const (
	// One request in probeOneIn reads the clock, and probes the scheduler if none has for probeEvery.
	probeOneIn = 16
	probeEvery = 50 * time.Millisecond

	// creditTime is how long a throttled client may go on after its turn, so that its frames are still
	// handled in batches.
	creditTime = 250 * time.Microsecond
	// A client that is back within bulkWithin of its turn sends in bulk.
	bulkWithin = 100 * time.Millisecond

	// trafficPlaces requests get their turns together. One by one, each would wait for the scheduler.
	trafficPlaces = 8
	// lobbySize requests of each kind may be at the turnstile.
	lobbySize = 4 * trafficPlaces
)

// Credit is the throttle's memory of one connection. The zero value is ready.
type Credit struct{ until time.Duration }

// Throttle precedes each request of a connected client. It returns at once unless the scheduler lags so
// much that Raft is in danger. Then clients take turns, and nothing is dropped. A request with a nil
// credit counts as bulk.
func (g *Gate) Throttle(credit *Credit) {
	if g.throttledUntil.Load() != 0 {
		g.awaitTurn(credit)
	} else if rand.Uint32()%probeOneIn == 0 {
		g.foreign.requests.Add(probeOneIn)
		g.probe()
	}
}

// Throttling reports whether connected clients take turns.
func (g *Gate) Throttling() bool { return g.throttledUntil.Load() != 0 && g.before(&g.throttledUntil) }

// probe measures the scheduler's lag by queueing behind all goroutines that are ready. The requests do
// that themselves, since a goroutine that watched them would be starved like any other.
func (g *Gate) probe() {
	last, now := g.probedAt.Load(), g.now()
	lag := now - time.Duration(last)
	if !g.probing.Load() {
		if lag < probeEvery || !g.probedAt.CompareAndSwap(last, int64(now)) {
			return
		}
		g.probing.Store(true)
		lag = g.measureLag()
		g.probing.Store(false)
	} else if g.probedAt.Load() != last {
		return // that probe has only just begun
	}
	if lag > g.cfg.MaxLag+g.tolerated() {
		g.throttledSince.Store(int64(g.now()))
		g.prolong(&g.throttledUntil)
	}
}

func (g *Gate) awaitTurn(credit *Credit) {
	now := g.now()
	defer g.foreign.requests.Add(1)
	if credit != nil && now < credit.until {
		return
	}
	if until := g.throttledUntil.Load(); int64(now) >= until {
		g.throttledUntil.CompareAndSwap(until, 0)
		return
	}
	g.passTraffic(credit == nil || now-credit.until < bulkWithin)
	served := g.now()
	waited := served - now - g.tolerated()
	if waited > congestedAfter {
		g.backlogUntil.Store(int64(served + min(waited, time.Second)))
	}
	if credit != nil {
		credit.until = served + creditTime
	}
	if waited > g.cfg.MaxLag/4 { // without the throttle, this queue would be the scheduler's
		g.prolong(&g.throttledUntil)
	}
	if waited > g.cfg.MaxLag && served-time.Duration(g.throttledSince.Load()) > sheddingAfter {
		g.prolong(&g.sheddingUntil)
	}
}

// passTraffic lets only a few requests queue at the turnstile. The others wait on a channel, which needs no
// allocation: during a garbage collection, each goroutine that allocates must first help with the marking.
func (g *Gate) passTraffic(bulk bool) {
	lobby := g.quietLobby
	if bulk {
		lobby = g.bulkLobby
	}
	lobby <- struct{}{}
	defer func() { <-lobby }()
	if g.traffic.acquire(Beginning, entry{bulk: bulk}) {
		g.traffic.release(creditTime)
	}
}

// pauseTraffic leaves clients a share of the processors, also if the flood comes from other nodes.
// It is smallest while Raft is in danger.
func (g *Gate) pauseTraffic() (allowance time.Duration) {
	began := g.now()
	held, foreign := g.yield()
	allowance = max(slice, held/8, foreign/2)
	if held > 0 && g.now()-began > g.cfg.MaxLag+2*foreign {
		allowance = slice
	}
	return allowance * time.Duration(runtime.GOMAXPROCS(0))
}
