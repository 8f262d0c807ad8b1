package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/transport/handover"
)

// The holder of fenced slots works under a lease, which each ping renews. It counts from the moment at which it
// sent the ping, and the node from its answer, so the holder always stops first.
//
// Invariant: a slot is fenced only when its holder has said bye, or when the connection is closing and the last
// lease is over. No lease is granted once the connection is closing, and none outlasts the node's own.

// holderLease is guarded by the lock of carrier.own, apart from the channel.
type holderLease struct {
	ends     time.Duration // on the clock of Gateway.now; 0: none was granted
	givenUp  bool          // the holder has said bye for all its slots
	released chan struct{} // closed when the holder can work for none of them any more
}

// pinged takes what a ping asks of a connection with slots, and completes the pong.
func (c *carrier) pinged(pong *wire.Frame, sent uint64, bundles bool) {
	if bundles && c.own.phase == carrying { // it has no login to ask with
		c.bundles = c.own.role.program.owner != nil // within the process, bundles would save nothing
	}
	if c.own.phase == carrying { // for the age of stored messages
		pong.Time = uint64(walltime.Read(c.own.g.cfg.Now).UnixMilli())
	}
	if sent != 0 && c.fenced {
		c.grant(pong, sent)
	}
}

// grant adds a lease to the pong for a ping with sent.
func (c *carrier) grant(pong *wire.Frame, sent uint64) {
	own := c.own
	length := min(own.g.cfg.Backend.LeaseLeft(), handover.Lease).Truncate(time.Millisecond)
	own.mu.Lock()
	defer own.mu.Unlock()
	pong.Sent = sent
	if length > 0 && !own.closing {
		c.lease.ends = max(c.lease.ends, own.g.now()+length)
		pong.LeaseMS = uint32(length.Milliseconds())
	}
}

// lapsesLocked returns when the connection ends for want of a lease, so that the ids of a silent holder become
// free. c may be nil.
func (c *carrier) lapsesLocked() time.Duration {
	if c == nil {
		return never
	}
	return max(c.lease.ends, c.own.opened+c.terms.firstLease)
}

// noteByeLocked takes a slot's bye as a confirmation, whether or not it answers a kick.
func (c *carrier) noteByeLocked(sl *slot) {
	if sl.confirmed != nil {
		close(sl.confirmed)
		delete(c.slots, sl.number)
	}
	sl.saidBye = true
}

// giveUp takes the connection's bye as the confirmation for all slots. The end of the connection is none, because
// a proxy can cause it.
func (c *carrier) giveUp() {
	c.own.mu.Lock()
	defer c.own.mu.Unlock()
	c.lease.givenUp = true
}

// endLeaseLocked is called once, when the connection is closing.
func (c *carrier) endLeaseLocked() {
	g := c.own.g
	if left := c.lease.ends - g.now(); left > 0 && !c.lease.givenUp {
		g.cfg.clock.AfterFunc(left, func() { close(c.lease.released) })
	} else {
		close(c.lease.released)
	}
}

// beforeFence returns when the holder begins no more work for the slot.
func (sl *slot) beforeFence() {
	c := sl.c
	c.terms.lost(sl.number, sl.s.CloseCode())
	if !c.fenced || sl.s.Epoch() == 0 {
		return
	}
	confirmed := sl.kick(true)
	if confirmed == nil {
		return
	}
	overdue := c.own.g.cfg.clock.AfterFunc(handover.Lease, func() {
		c.own.Close(wire.LeaseLost, "the kick of a slot was not confirmed in time: answer it with bye")
	})
	defer overdue.Stop()
	select {
	case <-confirmed:
	case <-c.lease.released:
	}
}
