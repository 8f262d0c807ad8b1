package gateway

import "imroute/node/internal/transport"

// The kernel takes only a few unsent bytes, so that answers can overtake a backlog on a slow line. A reader that is
// busy for a moment must not pay for that. So its queue also holds what a send buffer would. Where the queue
// cannot stand in for that buffer, the session spills: it lifts the kernel's limit until the client has caught up.

// stuckAfter is the time without progress that tells a busy reader from a slow line.
const stuckAfter = 2 * lookEvery

func (o *socket) holdsBack() bool {
	return o.s.g.cfg.queueBurst > 0 && transport.HoldsBack(o.s.conn.Transport)
}

// burstRoomLocked returns the bytes that the queue holds in place of the kernel. Bursts leave half of the
// reserve to others.
func (o *socket) burstRoomLocked() int {
	s := o.s
	if !o.holdsBack() || s.g.reserve.Free() < s.g.cfg.queueReserve/2 {
		return 0
	}
	return s.g.cfg.queueBurst
}

// borrowLocked spills well before burstRoomLocked refuses, so that writers have time.
func (o *socket) borrowLocked() {
	if o.s.g.reserve.Free() < o.s.g.cfg.queueReserve/4*3 {
		o.spillLocked()
	}
}

// spillIfStuckLocked is for a write that makes no progress. Live messages would expire in the queue, and a client
// that reads its answers only after it has sent everything would wait forever.
func (o *socket) spillIfStuckLocked() {
	if o.s.writer.crowded.Load() || o.s.proto.nextExpiresLocked() {
		o.spillLocked()
	}
}

func (o *socket) spillLocked() {
	if !o.spills && o.holdsBack() {
		o.spills = true
		transport.Spill(o.s.conn.Transport, true)
	}
}

func (o *socket) endSpillLocked() {
	if o.spills && !o.backlog.behind {
		o.spills = false
		transport.Spill(o.s.conn.Transport, false)
	}
}
