package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// A seal would give a running handler only the time of a move, and only the holder knows whether one runs. So a drain or
// a rebalance first sends a holder in another process the step Due. The holder answers Move, or Working and then Move.

// dueAnswerTime is how long the node waits for the first answer. A holder need not know the step.
const dueAnswerTime = time.Second

// dueMove is a move that the holder may begin itself. Session.mu guards it.
type dueMove struct {
	how     sealing
	asked   time.Duration // on the clock of Gateway.now
	working bool
}

// noteDueLocked sends the step Due, unless the holder has it already. left is 0 if its work may take any time.
func (h *move) noteDueLocked(how sealing, left time.Duration) *dueMove {
	s := h.s
	if h.due == nil {
		h.due = &dueMove{asked: s.g.now()}
		s.writer.controlLocked(&wire.Frame{Type: wire.TypePong, Handover: handover.Due, TimeoutMS: uint32(left.Milliseconds())})
		s.out.wakeLocked()
	}
	h.due.how = how
	return h.due
}

// isMovableLocked reports whether the session is open, and no move has begun.
func (h *move) isMovableLocked() bool { return h.s.phase == open && !h.s.closing && !h.isSealed() }

// WaitsForWork reports whether a drain that has so much time left should wait for the holder of a guest's id or of a
// fenced slot. The drain asks until the result is false, and then calls Goaway.
func (s *Session) WaitsForWork(left time.Duration) bool {
	h, grace := &s.move, min(left, handover.DrainGrace)
	s.mu.Lock()
	if !h.HandsOver() || !h.isMovableLocked() || left <= min(h.timeout, handover.DrainGrace) {
		s.mu.Unlock()
		return false
	}
	due := *h.noteDueLocked(sealing{wire.Draining, grace, true}, left)
	s.mu.Unlock()
	if c := s.role.movesWith.carrier; c != nil {
		c.leave(wire.Draining, handover.DrainGrace)
		if due.working {
			c.stayFor(left + closeGrace)
		}
	}
	return due.working || s.g.now() < due.asked+dueAnswerTime
}

// stayFor keeps a connection that was asked to move open for at least so long.
func (c *carrier) stayFor(d time.Duration) {
	own := c.own
	own.mu.Lock()
	defer own.mu.Unlock()
	if l, end := &own.liveness, own.g.now()+d; l.goawayAt != 0 && l.goawayAt < end {
		l.goawayAt = end // the timer fires early, and is set again
	}
}

// releaseAfterWork has the id of a fenced slot given up once its running handler has returned, however long that takes.
// expected says that a successor is likely.
func (h *move) releaseAfterWork(expected bool) {
	s := h.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if !h.isMovableLocked() || h.due != nil {
		return
	}
	due := h.noteDueLocked(sealing{wire.Bye, handover.MaxTimeout, expected}, 0)
	s.g.cfg.clock.AfterFunc(dueAnswerTime, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !due.working {
			h.sealLocked(due.how)
		}
	})
}

// noteWorking takes the step Working.
func (h *move) noteWorking() {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	if h.due != nil {
		h.due.working = true
	}
}

// awaitRelease follows releaseAfterWork. It reports whether the id is fenced, and does not wait for a long handler.
func (h *move) awaitRelease() bool {
	s := h.s
	select {
	case <-s.fenced:
		return true
	case <-time.After(dueAnswerTime + handover.WorkPoll):
	}
	s.mu.Lock()
	stays := h.isMovableLocked()
	s.mu.Unlock()
	if !stays {
		<-s.fenced // its timer ends a sealed session
	}
	return !stays
}
