package gateway

import "time"

// A node that stands still, as for a snapshot of its machine, hears nobody. That is no silence of its
// clients, so their time-outs begin again when it goes on.

// pauseAfter is the gap between two ticks that counts as a pause of the process.
const pauseAfter = 4 * tick

// resumedAt returns when the last pause of the process ended, or 0. After a pause any timer may fire
// before the tick does, so each caller looks for the gap itself.
func (g *Gateway) resumedAt(now time.Duration) time.Duration {
	if now-g.coarseNow() > pauseAfter {
		g.resumed.Store(int64(now))
	}
	return time.Duration(g.resumed.Load())
}

// countFrom returns the moment from which a client's silence counts, if it began at since.
func (g *Gateway) countFrom(since time.Duration) time.Duration {
	return max(since, g.resumedAt(g.now()))
}
