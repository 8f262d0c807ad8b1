package session

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/gateway"
)

// A node without a lease cannot know whether its sessions still own their ids. After a pause, its
// sockets hold what clients wrote before they gave up and logged in elsewhere. Forwarded now, those
// messages would arrive after the ones of the successor. So a session sends only under the lease.

// ErrNoLease is the outcome of a message that this rule stops.
var ErrNoLease = wire.Errorf(wire.Unavailable, "this node has no lease at the moment and sends nothing: it cannot reach a majority")

// leasePoll is how often a sender looks for the lease.
const leasePoll = 10 * time.Millisecond

// owns reports whether the lease holds, and is the one under which the session logged in.
func (c *Clients) owns(a *state, now time.Duration) bool {
	return c.Lease.Holds(now) && c.Life() == a.life
}

// awaitLease waits until the session may send, and returns what is left of the time-out. If the
// result is not positive, it may not.
//
// The session is not read meanwhile, so its pings get no answer. The wait therefore ends after a
// third of the idle time without a lease, well before either side takes the other for dead.
func (c *Clients) awaitLease(s *gateway.Session, a *state, timeout time.Duration) time.Duration {
	deadline := clock.Now() + timeout
	for {
		now := clock.Now()
		switch {
		case c.owns(a, now):
			return deadline - now
		case now >= deadline, -c.Lease.Left(now) > c.Idle/3, s.CloseCode() != wire.None:
			return 0
		}
		time.Sleep(leasePoll)
	}
}
