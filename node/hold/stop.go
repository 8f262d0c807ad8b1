package hold

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/handover"
	"imroute/node/work"
)

// stopTimeout is the time that a node which drains or stops gives a holder.
const stopTimeout = 10 * time.Second

// ReleaseAll gives up all ids.
func (p *Program) ReleaseAll() {
	awaitLost(context.Background(), p.letGoOf(wire.Bye, func(*Held) bool { return true }))
}

// Shutdown is for a node or guest that closes. It takes no more ids, gives up the present ones in good order,
// and waits for the program's running calls, all until ctx ends.
func (p *Program) Shutdown(ctx context.Context) {
	p.stopAccepting()
	code := wire.ShuttingDown
	if p.isGuest() {
		code = wire.Bye
	}
	awaitLost(ctx, p.letGoOf(code, func(h *Held) bool { return !h.sender }))
	ctx, cancel := context.WithTimeout(ctx, defaultFinishTimeout)
	defer cancel()
	p.closeOwnID(ctx)
	awaitLost(ctx, p.letGoOf(code, func(*Held) bool { return true }))
}

// Move is for a guest whose node is about to stop, once Config.Connect leads there no more. It begins to give
// up everything at that node in good order, and does not wait.
func (p *Program) Move() {
	p.moves.Add(1)
	moving := p.letGoOf(wire.Draining, func(h *Held) bool { return h.link.Login != 0 })
	p.mu.Lock()
	for _, k := range p.kinds {
		work.Wake(k.moved)
	}
	p.mu.Unlock()
	p.goTask(func() {
		awaitLost(p.ctx, moving) // their handlers can still call, even if no other node is up
		if p.self.lock(p.ctx) {
			defer p.self.unlock()
			p.self.retireLocked()
		}
	})
}

func (p *Program) isGuest() bool { return p.cfg.Self == 0 }

// letGoOf begins the orderly move of some ids, and returns them.
func (p *Program) letGoOf(code wire.Code, chosen func(*Held) bool) (moving []*Held) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range p.held {
		if chosen(h) {
			h.letGo(handover.Move, code)
			moving = append(moving, h)
		}
	}
	return moving
}

// awaitLost waits for the loss of ids, except for one whose handler is the caller. Handlers that end
// only with the loss then get a moment to return, because the process may be about to exit.
func awaitLost(ctx context.Context, all []*Held) {
	all = slices.DeleteFunc(all, (*Held).calledByHandler)
	for _, h := range all {
		select {
		case <-h.Lost():
		case <-ctx.Done():
			return
		}
	}
	ctx, cancel := context.WithTimeout(ctx, closeWait)
	defer cancel()
	for _, h := range all {
		h.await(ctx, h.idleLocked)
	}
}
