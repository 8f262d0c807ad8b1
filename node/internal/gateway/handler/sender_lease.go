package handler

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/gateway"
)

// A node without a lease cannot know whether its sessions still own their ids. After a pause, its
// sockets hold what clients wrote before they gave up and logged in elsewhere. Forwarded now, those
// messages would arrive after the ones of the successor. So a session sends only under the lease.

// ErrNoLease is the outcome of a message that this rule stops.
var ErrNoLease = wire.Errorf(wire.Unavailable, "this node has no lease at the moment and sends nothing: it cannot reach a majority")

// leasePauses are between a sender's looks for the lease.
var leasePauses = backoff.Every(10 * time.Millisecond)

// owns reports whether the lease holds, and is the one under which the session logged in.
func (c *Clients) owns(a *state, now time.Duration) bool {
	return c.Lease.Holds(now) && c.Present.Load() == a.incarnation
}

// awaitLease waits until the session may send, and returns what is left of the time-out. If the
// result is not positive, it may not.
//
// The session is not read meanwhile, so its pings get no answer. The wait therefore ends after a
// third of the idle time without a lease, well before either side takes the other for dead.
func (c *Clients) awaitLease(s *gateway.Session, a *state, timeout time.Duration) time.Duration {
	now := clock.Now()
	deadline := now + timeout
	for try := 0; !c.owns(a, now); try++ {
		if now >= deadline || -c.Lease.Left(now) > c.Idle/3 || s.CloseCode() != wire.None {
			return 0
		}
		s.PongEarly()
		if !c.leaseless.SleepWithin(c.ctx, leasePauses, try, deadline-now) {
			return 0
		}
		now = clock.Now()
	}
	return deadline - now
}
