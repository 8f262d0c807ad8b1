package hold

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

var errPanicked = errors.New("a handler of the id has panicked, so its state was not saved")

// contain calls a handler, and reports whether it has returned. A panic or runtime.Goexit costs the id: its state
// may be half changed, so no further handler begins, not even Finish.
func (h *Held) contain(handler string, call func()) (returned bool) {
	defer func() {
		if !returned {
			h.onPanic(handler, recover())
		}
	}()
	call()
	return true
}

// panicLog never discards, because nothing else would show the stack of a panic that has been recovered.
func (p *program) panicLog() *slog.Logger {
	if p.log.Enabled(p.ctx, slog.LevelError) {
		return p.log
	}
	return slog.Default()
}

// onPanic must run on the goroutine that has panicked, to log its stack.
func (h *Held) onPanic(handler string, value any) {
	if value == nil {
		value = "runtime.Goexit"
	}
	h.program.panicLog().Error("a handler panicked, and its id is given up without Finish", "client", h.name,
		"name", handler, "panic", fmt.Sprintf("%v\n%s", value, debug.Stack()))
	h.program.counts.panics.Add(1)
	h.noteReason("a handler panicked")
	h.change(func() {
		h.stopped, h.panicked = true, true
		if h.kind != nil {
			h.kind.counts.panics.Add(1)
		}
	})
	h.letGo(handover.Move, wire.Bye)
}
