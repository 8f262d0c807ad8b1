package hold

import (
	"context"
	"errors"
	"time"

	"imroute/node/client"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
)

// change runs f under the lock, and wakes those who await a change.
func (h *Held) change(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
	if h.changed != nil {
		close(h.changed)
		h.changed = nil
	}
}

// await reports whether a condition holds before ctx ends. The condition runs under the lock.
func (h *Held) await(ctx context.Context, holds func() bool) bool {
	h.mu.Lock()
	for !holds() {
		if h.changed == nil {
			h.changed = make(chan struct{})
		}
		changed := h.changed
		h.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
		h.mu.Lock()
	}
	h.mu.Unlock()
	return true
}

// enter and leave enclose work that an orderly move waits for.
func (h *Held) enter() { h.change(func() { h.busy++ }) }

func (h *Held) leave() {
	h.change(func() {
		if h.busy--; h.busy == 0 {
			h.waited = 0
		}
		h.active = time.Now()
	})
}

// goHandlers runs the user's code for this id on a goroutine of its own.
func (h *Held) goHandlers(handlers func()) {
	h.enter()
	h.program.workers.Go(func() {
		defer h.leave()
		h.runHandlers(handlers)
	})
}

// handlerContext is for Message and for services. It ends with the id, or when finish needs the time to save.
func (h *Held) handlerContext() context.Context {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.handling == nil {
		h.handling, h.stopHandlers = context.WithCancelCause(h.ctx)
	}
	return h.handling
}

// mayBegin decides whether a handler is called.
func (h *Held) mayBegin() bool {
	stopped := false
	opened := h.await(h.ctx, func() bool {
		late := h.move != nil && time.Now().After(h.move.cutoff)
		h.overdue = h.overdue || late && !h.stopped
		stopped = h.stopped || late
		if stopped && h.move != nil {
			h.move.final = true // it returns a message
		}
		return stopped || !h.opening
	})
	return opened && !stopped && h.owns()
}

// owns reports whether the program still holds the id. After a pause of the process, the lease shows a loss
// before Lost does. owns then waits for the loss or for a renewal.
func (h *Held) owns() bool {
	waits := func() bool { return h.program.LeaseLeft() <= 0 || h.place.detached.Load() } // in this order: see place
	for try := 0; waits() && h.program.leaseless.Sleep(h.ctx, backoff.Every(poll), try); try++ {
	}
	return h.ctx.Err() == nil
}

var errNoHandler = errors.New("the recipient has no handler for messages")

func (h *Held) onMessage(m client.Message) {
	if h.handler.Message == nil {
		m.Refuse(errNoHandler) // the node refuses direct messages itself
		return
	}
	began := clock.Now()
	h.began.Store(int64(began))
	defer h.endMessage(began)
	if !h.intercept(&m) {
		h.handler.Message(m)
	}
}

func (h *Held) endMessage(began time.Duration) {
	now := clock.Now()
	if now-began > min(h.handler.FinishTimeout, stopTimeout) {
		h.slowEnded.Store(int64(now))
	}
	h.began.Store(0)
	h.running.Store(nil)
	h.handled.Add(1)
	h.countHandled(now - began)
}
