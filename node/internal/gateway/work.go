package gateway

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
)

// Worker answers a holder that asks before each stored message; *coordinator.Worker implements it, and describes the
// methods. They are called on the session's read goroutine, except Idle and HasBacklog.
type Worker interface {
	Begin(question uint64, round uint32, at uint64)
	End(at uint64, e handover.Ending)
	Flush(question uint64)
	Begun(at uint64)
	Waive()
	Idle() time.Duration
	HasBacklog() bool
}

// AsksForWork reports whether f is the sync of a holder that asks before each stored message.
func (h *move) AsksForWork(f *wire.Frame) bool { return f.Handover == handover.Work && h.HandsOver() }

// UseWorker follows such a sync.
func (h *move) UseWorker(w Worker) { h.worker.Store(&w) }

// ServeJobs gives a session without a sync the Worker that start returns, unless it has one. It does nothing while the session
// opens, and returns false if the session cannot take jobs. start must not block.
func (h *move) ServeJobs(start func(asks bool) Worker) bool {
	s := h.s
	h.starting.Lock()
	defer h.starting.Unlock()
	s.mu.Lock()
	served := h.currentWorker() != nil || h.unread != withoutSync || h.isPaused() || s.phase != open || s.closing
	s.mu.Unlock()
	switch {
	case s.Protocol() != nil, h.syncsItself:
		return false
	case !served:
		h.UseWorker(start(h.knowsJobs))
	}
	return true
}

// Process implements coordinator.WorkSession, as do the next two methods.
func (s *Session) Process() any {
	if owner, ok := s.Program(); ok {
		return owner
	}
	return s.holder()
}

func (h *move) EndedInOrder() bool {
	s := h.s
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.code == wire.Bye || h.done || h.isSealed() && s.code == s.liveness.goawayCode
}

// Rests lets an instance that has too little room for the ids with jobs release this one.
func (h *move) Rests() {
	s := h.s
	if sl := s.slot(); sl != nil && sl.isCrowded() {
		h.releaseAfterWork(false)
	} else if h.terms == programHandover && h.knowsJobs {
		s.control(&wire.Frame{Type: wire.TypePong, Handover: handover.Rests})
	}
}

func (h *move) currentWorker() Worker {
	if w := h.worker.Load(); w != nil {
		return *w
	}
	return nil
}

// HasBacklog implements routing.JobHolder.
func (h *move) HasBacklog() bool {
	w := h.currentWorker()
	return w != nil && w.HasBacklog()
}

// WaitsBehindJobs implements routing.EarlyCaller. A guest of an older release takes the frame for an ordinary pong.
func (s *Session) WaitsBehindJobs(counter uint64) {
	if _, isProgram := s.Program(); isProgram {
		s.control(&wire.Frame{Type: wire.TypePong, Handover: handover.BehindJobs, ID: counter})
	}
}

func isWorkStep(step uint32) bool {
	return step == handover.Begin || step == handover.End || step == handover.Flush || step == handover.Begun || step == handover.Waive
}

// workStep takes such a step. It does not wait.
func (h *move) workStep(f *wire.Frame) *wire.Error {
	h.starting.Lock() // the holder may be faster than ServeJobs
	w := h.currentWorker()
	h.starting.Unlock()
	switch {
	case w == nil:
		return wire.Errorf(wire.ProtocolError, "ping: handover %d must follow a sync with handover %d", f.Handover, handover.Work)
	case f.Handover == handover.End:
		if h.s.g.cfg.Backend.ScreensMessages(h.s) { // the sender can read the text, and no hook sees it
			f.Text = ""
		}
		pause := min(time.Duration(f.RetryMS)*time.Millisecond, handover.MaxPause)
		e := handover.Ending{Code: f.Code, Text: f.Text, State: f.Claim, Pause: pause}
		if h.TakesPermits() {
			e.Took = time.Duration(max(f.AgeMS, 1)) * time.Millisecond
		}
		w.End(f.At, e)
	case f.Handover == handover.Begun:
		w.Begun(f.At)
	case f.Handover == handover.Waive:
		w.Waive()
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

// TakesPermits reports whether the holder is a guest that knows them. A program in this process asks by a call.
func (h *move) TakesPermits() bool {
	sl := h.s.slot()
	return h.terms == programHandover && h.knowsJobs && sl != nil && sl.program == nil
}

// PermitHolder implements coordinator.WorkSession, as does RevokePermit.
func (h *move) PermitHolder(question, at uint64) {
	h.s.control(&wire.Frame{Type: wire.TypePong, Handover: handover.Permit, ID: question, At: at})
}

func (h *move) RevokePermit(question uint64) {
	h.s.control(&wire.Frame{Type: wire.TypePong, Handover: handover.Revoke, ID: question})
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
