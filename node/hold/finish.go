package hold

import (
	"context"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/handover"
)

// closeWait limits the time in which a holder that has finished writes its last frames.
const closeWait = 2 * time.Second

var errOverdue = fmt.Errorf("the id's work was not done within Handler.FinishTimeout: %w", context.DeadlineExceeded)

// letGo begins an orderly move at the program's wish, unless one has begun, and returns its deadline. step is
// handover.Release or Move, and the session ends with code.
func (h *Held) letGo(step uint32, code wire.Code) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	limit := h.handler.FinishTimeout
	if code != wire.Bye && !h.sender {
		limit = min(limit, stopTimeout)
	}
	if h.beginMoveLocked(limit) {
		go h.giveUp(step, code)
	}
	return h.deadline
}

// onSealed follows the last message. It begins an orderly move at the node's wish, unless one has begun.
func (h *Held) onSealed(left time.Duration) {
	h.change(func() {
		h.sealed = true
		if h.beginMoveLocked(left) {
			go h.finish()
		}
	})
}

func (h *Held) beginMoveLocked(limit time.Duration) (first bool) {
	if first = h.deadline.IsZero(); first {
		h.deadline = time.Now().Add(limit)
		h.cutoff = h.deadline.Add(-limit / 5)
	}
	return first
}

func (h *Held) giveUp(step uint32, code wire.Code) {
	agreed := h.link.Tell(step, code, 0)
	if !agreed { // an older node goes on delivering
		h.change(func() { h.sealed = true })
	}
	h.finish()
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
func (h *Held) finish() {
	ctx, cancel := context.WithDeadline(h.ctx, h.deadline)
	defer cancel()
	early, cancel := context.WithDeadline(ctx, h.cutoff)
	defer cancel()
	h.await(early, func() bool { return h.sealed })
	if !h.await(early, h.idleLocked) {
		h.interrupt()
	}
	done := h.await(ctx, h.idleLocked)
	h.change(func() { h.stopped = true })
	done = done && h.save(ctx)
	h.link.Flush(ctx)
	h.mu.Lock()
	h.overdue = h.overdue || !done && !time.Now().Before(h.deadline)
	overdue := h.overdue
	h.mu.Unlock()
	if overdue {
		h.program.log.Warn("an id moves before its work is done", "client", h.name, "hint", "raise Handler.FinishTimeout")
	}
	h.link.Tell(handover.Finished, wire.None, 0)
}

func (h *Held) idleLocked() bool { return h.busy == 0 }

// interrupt ends the context of handlers that would leave no time for Handler.Finish. They may be waiting for an
// id that is waiting for this one.
func (h *Held) interrupt() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.handler.Finish != nil && h.handling != nil && h.ctx.Err() == nil {
		h.overdue = true
		h.stopHandlers()
	}
}

// save calls Handler.Finish when nothing else can change the state. It returns false if ctx ends first.
func (h *Held) save(ctx context.Context) bool {
	if !h.await(ctx, h.idleLocked) { // a stored message may have begun after the seal
		return false
	}
	if h.handler.Finish == nil {
		return true
	}
	soon, cancel := context.WithTimeout(ctx, time.Until(h.deadline)/2)
	defer cancel()
	h.endStreams(soon)
	h.goHandlers(func() {
		if h.owns() {
			h.handler.Finish(ctx)
		}
	})
	return h.await(ctx, h.idleLocked)
}
