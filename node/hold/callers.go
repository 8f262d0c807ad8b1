package hold

import (
	"context"
	"slices"
	"time"

	"imroute/node/internal/base/work"
)

// This file keeps a handler from waiting for itself. DESIGN.md has the reasons, under "Who calls Release".

// handlerGrace is how long a goroutine that a handler has started waits to see whether that handler returns without it.
const handlerGrace = 50 * time.Millisecond

// runHandlers runs user code that an orderly move waits for.
func (h *Held) runHandlers(handlers func()) {
	h.mu.Lock()
	h.lastRun++
	run := h.lastRun
	h.runs = append(h.runs, run)
	h.mu.Unlock()
	defer h.change(func() { h.runs = slices.DeleteFunc(h.runs, func(r uint64) bool { return r == run }) })
	h.mark.Run(handlers)
}

// mayAwaitCaller reports whether a running handler of h may be waiting for the caller, which then must not wait for
// the move. It takes up to handlerGrace.
func (h *Held) mayAwaitCaller() bool {
	marked, inHandler := h.mark.OnCaller(), work.InRun()
	if marked && inHandler {
		return true
	}
	h.mu.Lock()
	last := h.lastRun
	h.mu.Unlock()
	returned := func() bool { return len(h.runs) == 0 || h.runs[0] > last }
	if !marked && (!inHandler || h.program.marksCaller()) { // an outsider, or a handler of another id
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), handlerGrace)
	defer cancel()
	return !h.await(ctx, returned)
}

// marksCaller reports whether the caller works for one of the program's ids.
func (p *program) marksCaller() bool {
	return len(p.heldIf(func(h *Held) bool { return h.mark.OnCaller() })) > 0
}

// mayAwaitCaller reports whether any running handler may be waiting for the caller.
func (p *program) mayAwaitCaller() bool {
	marking := p.heldIf(func(h *Held) bool { return h.mark.OnCaller() })
	return work.InRun() || slices.ContainsFunc(marking, (*Held).mayAwaitCaller)
}
