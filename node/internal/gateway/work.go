package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
)

// Worker answers a holder that asks before each stored message; *coordinator.Worker implements it, and describes the
// methods. They are called on the session's read goroutine, except Idle.
type Worker interface {
	Begin(question uint64, round uint32, at uint64)
	End(at uint64, code wire.Code, why string)
	Flush(question uint64)
	Idle() time.Duration
}

// AsksForWork reports whether f is the sync of a holder that asks before each stored message.
func (h *move) AsksForWork(f *wire.Frame) bool { return f.Handover == handover.Work && h.HandsOver() }

// UseWorker follows such a sync.
func (h *move) UseWorker(w Worker) {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	h.worker = w
}

func (h *move) currentWorker() Worker {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	return h.worker
}

// workStep takes one of the steps Begin, End and Flush.
func (h *move) workStep(f *wire.Frame) *wire.Error {
	switch w := h.currentWorker(); {
	case w == nil:
		return wire.Errorf(wire.ProtocolError, "ping: handover %d must follow a sync with handover %d", f.Handover, handover.Work)
	case f.Handover == handover.End:
		if h.s.g.cfg.Backend.ScreensMessages(h.s) { // the sender can read the text, and no hook sees it
			f.Text = ""
		}
		w.End(f.At, f.Code, f.Text)
	case f.ID == 0:
		return wire.Errorf(wire.ProtocolError, "ping: handover %d needs an id", f.Handover)
	case f.Handover == handover.Begin:
		w.Begin(f.ID, f.Count, f.At)
	default:
		w.Flush(f.ID)
	}
	return nil
}

// AnswerHolder answers the step Begin or Flush. No code counts as a refusal here.
func (h *move) AnswerHolder(id uint64, code wire.Code, attempt int) {
	if code != wire.OK || !h.s.giveGrant(id, attempt) {
		h.s.answer(wire.Frame{Type: wire.TypeResult, ID: id, Code: code, Count: uint32(attempt)})
	}
}

// giveGrant reports whether the program in this process has taken the answer OK by a call: see calls.go.
func (s *Session) giveGrant(id uint64, attempt int) bool {
	sl := s.slot()
	if sl == nil || sl.program == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.phase == open && sl.program.GiveGrant(id, attempt)
}

// releaseIdle answers ondemand.Request.ReleaseIdle.
func (c *carrier) releaseIdle(k *kind) {
	movable, opening := c.movable(k)
	idle := map[*Session]time.Duration{}
	for _, s := range movable {
		idle[s] = s.g.coarseNow() - s.lastMessageAt()
		if w := s.move.currentWorker(); w != nil {
			idle[s] = min(idle[s], w.Idle())
		}
	}
	for _, s := range ondemand.Surplus(idle, len(movable)+opening, k.limit) {
		s.move.releaseAfterWork(false)
	}
}
