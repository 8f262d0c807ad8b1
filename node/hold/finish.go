package hold

import (
	"context"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// closeWait limits the time in which a holder that has finished writes its last frames.
const closeWait = 2 * time.Second

var errOverdue = fmt.Errorf("the id's work was not done within Handler.FinishTimeout: %w", context.DeadlineExceeded)

// move is one orderly move of an id. Its fields are guarded by the lock of the Held.
type move struct {
	ctx    context.Context // fixed; ends with the deadline or the id, or when the move is called off
	cancel context.CancelFunc
	began  time.Time

	handledBefore uint64 // Held.handled when it began
	owedBefore    uint64 // likewise, the messages that Session.Owed counts as begun

	takeover bool              // a taker has begun it, and not a stop
	returned []<-chan struct{} // the results of Session.Return so far

	deadline time.Time
	cutoff   time.Time // no handler but Finish begins after it
	sealed   bool      // no more messages come
	final    bool      // it can no longer be called off
}

// letGo begins an orderly move at the program's wish, unless one has begun, and returns its deadline. step is
// handover.Release or Move, and the session ends with code.
func (h *Held) letGo(step uint32, code wire.Code) time.Time {
	return h.letGoWithin(stopTimeout, step, code)
}

// letGoWithin is letGo with the time that a node which drains or stops allows.
func (h *Held) letGoWithin(allowed time.Duration, step uint32, code wire.Code) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	limit := h.handler.FinishTimeout
	if code != wire.Bye && !h.sender {
		limit = min(limit, allowed)
	}
	if h.move == nil {
		go h.giveUp(h.beginMoveLocked(limit, 0), step, code)
	}
	h.move.final = true
	return h.move.deadline
}

// onSealed follows the last message. It begins an orderly move at the node's wish, unless one has begun.
func (h *Held) onSealed(left time.Duration) { h.noteSeal(left, false) }

// onTakenOver is onSealed for a takeover.
func (h *Held) onTakenOver(left time.Duration) {
	h.onContested()
	h.noteSeal(left, true)
}

func (h *Held) noteSeal(left time.Duration, takeover bool) {
	h.change(func() { h.followSealLocked(left, takeover).sealed = true })
}

// onSealing begins the move while Sealed still waits after a backlog, so that the id can return that in time.
func (h *Held) onSealing(left time.Duration, takeover bool) {
	if takeover {
		h.onContested()
	}
	h.change(func() { h.followSealLocked(left, takeover) })
}

// followSealLocked returns the present move, and begins one if there is none.
func (h *Held) followSealLocked(left time.Duration, takeover bool) *move {
	if h.move == nil {
		var had time.Duration
		if takeover {
			had = h.waitedLocked()
		}
		m := h.beginMoveLocked(left, had)
		m.takeover = takeover
		go h.finish(m)
	}
	return h.move
}

// beginMoveLocked gives the handlers four fifths of limit, less the time that they have had already.
func (h *Held) beginMoveLocked(limit, had time.Duration) *move {
	m := &move{began: time.Now(), handledBefore: h.handled.Load()}
	_, m.owedBefore = h.link.Owed()
	m.cutoff = m.began.Add(max(limit-limit/5-had, 0))
	m.deadline = m.cutoff.Add(limit / 5)
	m.ctx, m.cancel = context.WithDeadline(h.ctx, m.deadline)
	h.move = m
	h.shortenLocked()
	return m
}

// endLocked uses up the time of a move.
func (m *move) endLocked() {
	now := time.Now()
	m.deadline, m.cutoff = now, now.Add(-1)
	m.cancel()
}

func (h *Held) giveUp(m *move, step uint32, code wire.Code) {
	if h.place.detached.Load() { // no node could take part in the move
		h.lose(h.causeOf(code))
	}
	agreed := h.link.Tell(step, code, 0)
	if !agreed { // without a session, no node will seal the id
		h.change(func() { m.sealed = true })
	}
	h.finish(m)
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	if agreed && code != wire.Bye { // the node ends the session
		select {
		case <-h.Done():
		case <-ctx.Done():
		}
	}
	_ = h.Close(ctx) // Release reports what is left
}

// finish does the holder's part of an orderly move. A loss of the id ends it at once.
func (h *Held) finish(m *move) {
	defer m.cancel()
	h.mu.Lock()
	early, cancel := context.WithDeadline(m.ctx, m.cutoff)
	h.mu.Unlock()
	defer cancel()
	h.await(early, func() bool { return m.sealed })
	h.awaitRequests(early)
	if !h.await(early, h.idleLocked) && !(h.returnAtCutoff(m) && h.advance(m, h.interruptLocked)) {
		return
	}
	done := h.await(m.ctx, h.idleLocked)
	if !h.advance(m, func() { h.stopped, m.final = true, m.final || h.handler.Finish != nil }) {
		return
	}
	done = done && h.save(m)
	h.link.Flush(m.ctx)
	var overdue, yielded bool
	var returned []<-chan struct{}
	if !h.advance(m, func() {
		h.overdue = h.overdue || !done && !time.Now().Before(m.deadline)
		overdue, yielded, returned, m.final = h.overdue, h.yielding, m.returned, true
	}) {
		return
	}
	h.returnWaiting(returned)
	if owed, _ := h.link.Owed(); overdue && (!yielded || owed > 0) {
		h.program.log.Warn("an id moves before its work is done", "client", h.name,
			"hint", "raise Handler.FinishTimeout, and give a Hold that takes the id over as much time")
	}
	h.link.Tell(handover.Finished, wire.None, 0)
}

// returnAtCutoff returns the messages that can no longer begin. A running handler may use up the rest of the time, and
// the node then ends the session, so they cannot wait for it. The result is false if the move has been called off.
func (h *Held) returnAtCutoff(m *move) (goesOn bool) {
	if h.link.Waiting() == 0 {
		return true
	}
	if !h.advance(m, func() { m.final, h.overdue = true, h.overdue || !h.stopped }) {
		return false
	}
	returned := h.link.Return()
	h.change(func() { m.returned = append(m.returned, returned) })
	return true
}

// returnWait limits the time in which the senders of returned messages are told. Their nodes may be down.
const returnWait = 200 * time.Millisecond

// returnWaiting precedes the end of the session, after which senders would get an unknown outcome. earlier has the
// results of earlier calls of Session.Return.
func (h *Held) returnWaiting(earlier []<-chan struct{}) {
	ctx, cancel := context.WithTimeout(h.ctx, returnWait)
	defer cancel()
	for _, told := range append(slices.Clip(earlier), h.link.Return()) {
		select {
		case <-told:
		case <-ctx.Done():
		}
	}
}

// advance takes a step of a move under the lock. It returns false instead if the move has been called off.
func (h *Held) advance(m *move, step func()) (goesOn bool) {
	h.change(func() {
		if goesOn = h.move == m; goesOn {
			step()
		}
	})
	return goesOn
}

func (h *Held) idleLocked() bool { return h.busy == 0 }

// interruptLocked ends the context of handlers that would leave no time for Handler.Finish. They may be waiting
// for an id that is waiting for this one.
func (h *Held) interruptLocked() {
	if h.handler.Finish != nil && h.handling != nil && h.ctx.Err() == nil {
		h.overdue, h.move.final = true, true
		h.stopHandlers(nil)
	}
}

// save calls Handler.Finish when nothing else can change the state. It returns false if the move ends first.
func (h *Held) save(m *move) bool {
	ctx := m.ctx
	if !h.await(ctx, h.idleLocked) { // a stored message may have begun after the seal
		return false
	}
	if h.handler.Finish == nil || h.hasPanicked() || m.takeover && h.hasConn.Load() {
		return true
	}
	deadline, _ := ctx.Deadline()
	soon, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()
	h.endStreams(soon)
	h.goHandlers(func() {
		if h.owns() && !h.hasPanicked() && h.contain("Finish", func() { h.handler.Finish(ctx) }) {
			h.change(func() { h.saved = ctx.Err() == nil && !h.panicked })
		}
	})
	return h.await(ctx, h.idleLocked)
}

func (h *Held) hasPanicked() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.panicked
}
