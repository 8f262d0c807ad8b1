package gateway

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
)

// move is the node's side of an orderly move: see node/hold/DESIGN.md. Without terms, it refuses nothing.
//
// Invariant: the step Sealed follows the last message that the holder must handle. Later ones go to the successor,
// through their senders' retry queues or the replay list. A move is called off only if the holder has missed none that
// nobody repeats.
type move struct {
	s     *Session
	terms *handoverTerms // nil unless the login has offered a handover; fixed before Backend.Login
	// These are fixed then too.
	knowsJobs   bool // see wire.JobRevision
	syncsItself bool // the client keeps a position of its own

	starting sync.Mutex             // held in ServeJobs, before Session.mu
	worker   atomic.Pointer[Worker] // nil unless the holder asks before each stored message

	// The other fields are guarded by Session.mu.
	texts   *holderTexts
	timeout time.Duration // that the holder needs to finish
	refusal wire.Code     // for new messages while the id opens; None: they are accepted
	unread  unreadPhase
	deaf    bool // the holder has no handler for messages

	returned *returnedMessages // nil: there are none
	due      *dueMove          // nil: the holder has not been sent the step Due

	// Set by seal.
	finished chan struct{} // closed when done is set, or when the session resumes; nil: it is not sealed
	deadline time.Duration // on the clock of Gateway.now
	expected bool          // a successor is likely
	done     bool
	// required makes the id move even if the taker gives up. It is the first seal that is not for a takeover, or
	// notes that the holder has missed a message which nobody repeats.
	required *sealing

	relocated chan struct{} // see Stopped; nil unless a later login of the same program has closed the session

	resumesAt time.Duration // until then, messages to the id wait although the move was called off
}

// sealing has the arguments of seal.
type sealing struct {
	code     wire.Code
	limit    time.Duration
	expected bool
}

// closeGrace is how long a sealed session outlasts its work. In that time a takeover replaces its route, so
// that the id is never offline.
const closeGrace = 2 * time.Second

// lastFramesGrace is how long a takeover waits beyond a holder's time. The holder may use all of that time, and only
// then returns the messages that it has not begun.
const lastFramesGrace = 250 * time.Millisecond

// defaultFinishTimeout is for a holder that names no time to finish.
const defaultFinishTimeout = 5 * time.Second

// minFinishTime is the least that a holder gets when it is asked to go.
const minFinishTime = time.Second

// resumeDelay lets a taker that tries again at once find the holder with no more work than it had before.
const resumeDelay = time.Second

// handoverTerms has the values in which the handovers of Go programs and of fenced slots differ.
type handoverTerms struct {
	deadlineField func(left time.Duration) uint32
	endsItself    bool // the holder closes an id that has failed or was released; otherwise the node does
}

var (
	programHandover = &handoverTerms{endsItself: true, deadlineField: func(left time.Duration) uint32 {
		return wire.Deadline(uint32(left.Milliseconds()), clock.Now().Milliseconds())
	}}
	// A fenced slot gets the time itself, so that its holder need not follow the node's clock.
	fencedHandover = &handoverTerms{deadlineField: func(left time.Duration) uint32 { return uint32(max(left.Milliseconds(), 1)) }}
)

// takeOffer ignores the offer in a login if terms is nil.
func (h *move) takeOffer(login *wire.Frame, terms *handoverTerms) {
	if terms != nil && (login.Handover == handover.Offer || login.Handover == handover.Paused) {
		h.terms, h.timeout = terms, finishTimeout(login, defaultFinishTimeout)
		h.noteTexts(login.Description, "")
		h.deaf, h.knowsJobs = login.Code == wire.Refused, login.Revision >= wire.JobRevision
		if login.Handover == handover.Paused {
			h.refusal = wire.NotReady
		}
	}
	h.syncsItself = login.Keep != 0 && h.terms != programHandover
}

func finishTimeout(f *wire.Frame, otherwise time.Duration) time.Duration {
	return min(cmp.Or(time.Duration(f.TimeoutMS)*time.Millisecond, otherwise), handover.MaxTimeout)
}

// HandsOver reports whether the session belongs to a program that finishes its work before its id moves. Such
// a session takes answers with AckOwner at any time and in any order, because its handlers wait for them.
func (h *move) HandsOver() bool { return h.terms != nil }

// HandOver lets such a program finish before a takeover. It returns when the program has, when its time is
// up, or when ctx ends. The caller must still close the session and wait for its fence.
func (h *move) HandOver(ctx context.Context) {
	s := h.s
	h.announceTaker()
	for h.HandsOver() && h.seal(wire.Replaced, handover.MaxTimeout, false) {
		s.mu.Lock()
		finished, left := h.finished, h.deadline-s.g.now()
		done := h.done
		s.mu.Unlock()
		if done {
			return
		}
		if finished == nil { // it has resumed, because another taker has given up
			continue
		}
		select {
		case <-finished:
			continue
		case <-s.fenced:
		case <-time.After(left + lastFramesGrace):
		case <-ctx.Done():
		}
		return
	}
}

// announceTaker tells a Go program of a takeover if Sealed would not do so at once: it has been sent for another
// reason, or would wait for other messages or for the lease.
func (h *move) announceTaker() {
	s := h.s
	if h.terms != programHandover {
		return
	}
	leased := s.g.cfg.Backend.LeaseLeft() > 0
	s.mu.Lock()
	late := s.phase == open && (h.finished != nil || !s.writer.dlv.empty() || !leased)
	s.mu.Unlock()
	if late {
		s.control(&wire.Frame{Type: wire.TypePong, Handover: handover.Contested})
	}
}

// Wanted tells a program how long a taker waits for its id. With 0, the taker has given up, and the program may
// call off its move.
func (h *move) Wanted(wait time.Duration) {
	s := h.s
	if !h.HandsOver() || wait > handover.MaxTimeout {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	f := wire.Frame{Type: wire.TypePong, Handover: handover.Wanted, TimeoutMS: h.terms.deadlineField(wait)}
	if wait == 0 {
		f = wire.Frame{Type: wire.TypePong, Handover: handover.Withdrawn}
	}
	if !s.closing && s.phase == open && (wait != 0 || h.required == nil) {
		h.sendStepLocked(&f)
	}
}

// sendStepLocked queues a step after the last accepted message, so that the program reads the steps in order.
func (h *move) sendStepLocked(f *wire.Frame) {
	_ = h.s.writer.dlv.add(h.s.conn.Codec, f) // fails only for a type without a name
	h.s.out.wakeLocked()
}

// seal refuses further messages, and tells the program after the last accepted one. The session ends with
// code. Only the first call counts. seal returns false if the session is not open.
func (h *move) seal(code wire.Code, limit time.Duration, expected bool) bool {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	return h.sealLocked(sealing{code, limit, expected})
}

func (h *move) sealLocked(how sealing) bool {
	s := h.s
	if s.closing || s.phase != open {
		return false
	}
	if how.code != wire.Replaced && h.required == nil {
		h.required = &how
	}
	if h.finished != nil {
		return true
	}
	limit := min(how.limit, h.timeout)
	h.finished, h.deadline, h.expected = make(chan struct{}), s.g.now()+limit, how.expected
	if s.replayer.holding {
		s.replayer.abandonHoldLocked()
		h.noteMissed()
	}
	s.liveness.closeAtLocked(h.deadline+closeGrace, how.code)
	deadline := h.terms.deadlineField(limit)
	if h.terms == programHandover && !s.writer.dlv.empty() { // its credit may not last until Sealed
		s.writer.controlLocked(&wire.Frame{Type: wire.TypePong, Code: how.code, Handover: handover.Sealing, TimeoutMS: deadline})
	}
	h.sendStepLocked(&wire.Frame{Type: wire.TypeGoaway, Code: how.code, Handover: handover.Sealed, TimeoutMS: deadline})
	return true
}

// resume opens a sealed session again, whose program has called off its move. If a drain or a release has come
// in the meantime, their move begins instead.
func (h *move) resume() {
	s := h.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if h.finished == nil || h.done {
		return
	}
	close(h.finished)
	h.finished, h.resumesAt = nil, s.g.now()+resumeDelay
	s.liveness.closeAtLocked(0, wire.None)
	if h.required != nil {
		h.sealLocked(*h.required)
	}
}

// refusalLocked returns why a session that is paused, sealed or without a handler does not take a message, or None.
func (h *move) refusalLocked(o *offer) wire.Code {
	s := h.s
	refusal := h.refusal
	if h.finished != nil || h.resumesAt != 0 && o.epoch != 0 && s.g.now() < h.resumesAt {
		refusal = wire.NotOwner
	}
	if o.stored && o.multicast != nil && h.finished != nil { // the holder handles nothing after Sealed, so it is for the list
		h.noteMissed()
		return wire.NotOwner
	}
	if refusal == wire.None && h.lacksHandlerLocked(o) {
		return wire.Refused
	}
	if refusal == wire.None || o.answer || o.stored {
		return wire.None
	}
	state, _, _ := s.dedupe.look(o.id.Instance, o.id.Counter)
	switch {
	case state == repeated, state == forgotten && o.repeats == inOrder:
		return wire.None // it gets its first result, and must not reach the successor too
	case o.id.Instance == wire.Sender(s.client, s.id.Instance) && h.finished == nil && h.refusal == wire.None:
		return wire.None // the holder has resumed
	case o.id.Instance == wire.Sender(s.client, s.id.Instance):
		return wire.Unavailable // the holder would wait for itself
	}
	h.expected = h.expected || o.epoch != 0 // somebody is calling this very id
	if h.finished != nil && o.epoch == 0 {  // such as a message to a group
		h.noteMissed()
	}
	return refusal
}

// noteRelocationLocked follows when a later login of the same instance closes the session.
func (h *move) noteRelocationLocked() {
	if h.terms == programHandover {
		h.relocated = make(chan struct{})
	}
}

// Stopped implements ownership.Holder. It must follow Close.
func (h *move) Stopped() <-chan struct{} {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	if h.relocated != nil {
		return h.relocated
	}
	return h.s.fenced
}

// isSealed reports whether the holder has been sent its last message.
func (h *move) isSealed() bool { return h.finished != nil }

// isPaused reports whether the id is still being opened, or has failed to open.
func (h *move) isPaused() bool { return h.refusal != wire.None }

// moves reports whether the id is likely to get a successor that needs a replay list.
func (h *move) moves() bool {
	if h.relocated != nil {
		return true
	}
	if h.returned != nil && h.returned.toMany { // as after a failed handler, which needs no seal
		return true
	}
	how := h.required // nil in a takeover
	return h.finished != nil && (how == nil || how.code == wire.Replaced || how.expected)
}

// noteMissed follows when a sealed holder has missed a message that nobody repeats. Its move can no longer be called
// off, because only Lost would tell it of the gap.
func (h *move) noteMissed() {
	if h.required == nil {
		h.required = &sealing{code: wire.Replaced, limit: handover.MaxTimeout}
	}
}

// handoverStep takes a step from the program. An error ends the session.
func (h *move) handoverStep(f *wire.Frame) *wire.Error {
	if isWorkStep(f.Handover) {
		return h.workStep(f)
	}
	s := h.s
	switch f.Handover {
	case handover.Ready:
		h.unpause(wire.None, f)
	case handover.Failed:
		h.unpause(wire.Unavailable, f)
	case handover.Release, handover.Move:
		s.mu.Lock()
		h.timeout = finishTimeout(f, h.timeout)
		h.noteTexts("", f.Text)
		how := sealing{cmp.Or(f.Code, wire.Bye), handover.MaxTimeout, f.Handover == handover.Move}
		if h.due != nil && f.Handover == handover.Move {
			how = h.due.how
		}
		h.sealLocked(how)
		s.mu.Unlock()
	case handover.Working:
		h.noteWorking()
	case handover.Stuck:
		s.g.services.Moves.ReportStuck(s.client)
	case handover.Began, handover.Returned, handover.Refused, handover.Panicked, handover.Skipped:
		h.traceHandler(f)
	case handover.Handled:
		s.g.cfg.Backend.Handled(s, f)
	case handover.Resumed:
		h.resume()
	case handover.Finished:
		return h.handedOver()
	}
	return nil
}

// unpause takes the step Ready or Failed, and answers the start that a fenced slot has logged in for.
func (h *move) unpause(refusal wire.Code, step *wire.Frame) {
	s := h.s
	sl := s.slot()
	if sl != nil && refusal != wire.None && sl.leaveToOthers(step.Text) {
		s.Close(refusal, "")
		return
	}
	if step.HidesSender != 0 { // an id of a kind learns only now what it stands for
		s.HideSenders()
	}
	s.mu.Lock()
	h.refusal, h.timeout = refusal, finishTimeout(step, h.timeout)
	h.noteTexts(step.Description, "")
	h.deaf = step.Code == wire.Refused
	if refusal != wire.None && !h.terms.endsItself {
		s.liveness.closeAtLocked(s.g.now()+handover.FailureTime, refusal)
	}
	s.mu.Unlock()
	if refusal == wire.None {
		s.g.cfg.Backend.Ready(s)
	}
	switch {
	case sl == nil:
	case refusal == wire.None:
		sl.opened(ondemand.Reply{Code: wire.OK, Epoch: s.Epoch()})
	default:
		sl.opened(ondemand.NotOpened(step.Text))
	}
}

// handedOver ends a session whose program has finished, unless a takeover or the program is about to.
func (h *move) handedOver() *wire.Error {
	s := h.s
	s.mu.Lock()
	if h.finished == nil || h.done {
		s.mu.Unlock()
		return nil
	}
	h.done = true
	close(h.finished)
	code, expected := s.liveness.goawayCode, h.expected
	s.liveness.closeAtLocked(s.g.now()+closeGrace, code)
	s.mu.Unlock()
	if code == wire.Replaced {
		return nil
	}
	if expected {
		s.g.services.Moves.Announce(s.client)
	}
	if code == wire.Bye && h.terms.endsItself {
		return nil
	}
	return &wire.Error{Code: code}
}

func (g *Gateway) hasHandovers() bool {
	for s := range g.Sessions {
		if s.HandsOver() {
			return true
		}
	}
	return false
}
