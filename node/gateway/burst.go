package gateway

import "imroute/node/internal/front"

// The kernel takes only a few unsent bytes, so that answers can overtake a backlog on a slow line. A reader that is
// busy for a moment must not pay for that. So its queue also holds what a send buffer would. Where the queue
// cannot stand in for that buffer, the session spills: it lifts the kernel's limit until the client has caught up.

// stuckAfter is the time without progress that tells a busy reader from a slow line.
const stuckAfter = 2 * lookEvery

func (s *Session) holdsBack() bool {
	return s.g.cfg.queueBurst > 0 && front.HoldsBack(s.conn.Transport)
}

// burstRoomLocked returns the bytes that the queue holds in place of the kernel. Bursts leave half of the
// reserve to others. No buffer would help messages that wait for a window that the client or the operator has set.
func (s *Session) burstRoomLocked(o *offer) int {
	cfg := &s.g.cfg
	switch {
	case s.dlv.cost+o.size < cfg.queueBytes, !s.holdsBack():
		return 0
	case s.awaitsFixedWindowLocked(), s.g.reserve.Free() < cfg.queueReserve/2:
		return 0
	}
	return cfg.queueBurst
}

// spillIfScarceLocked precedes a loan. It spills well before burstRoomLocked refuses, so that writers have time.
func (s *Session) spillIfScarceLocked() {
	if s.g.reserve.Free() < s.g.cfg.queueReserve/4*3 {
		s.spillLocked()
	}
}

// spillIfStuckLocked is for a write that makes no progress. Live messages would expire in the queue, and a client
// that reads its answers only after it has sent everything would wait forever.
func (s *Session) spillIfStuckLocked() {
	if s.crowded.Load() || s.nextExpiresLocked() {
		s.spillLocked()
	}
}

func (s *Session) nextExpiresLocked() bool {
	if s.hasLettersLocked() {
		return s.spoken.letters[0].expires != 0
	}
	return !s.dlv.empty() && s.dlv.chunks[0].expires != 0
}

func (s *Session) spillLocked() {
	if !s.spills && s.holdsBack() {
		s.spills = true
		front.Spill(s.conn.Transport, true)
	}
}

func (s *Session) endSpillLocked() {
	if s.spills && !s.backlog.behind {
		s.spills = false
		front.Spill(s.conn.Transport, false)
	}
}
