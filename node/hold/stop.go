package hold

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// stopTimeout is the time that a node which drains or stops gives a holder.
const stopTimeout = handover.DrainGrace

// allowedBy returns that time, or more if the program has given its stop a later deadline.
func allowedBy(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return max(time.Until(deadline), stopTimeout)
	}
	return stopTimeout
}

// StepDown is for a node that is about to drain itself. The drain would cut short the ids whose Finish needs
// longer than it allows, so they begin their moves themselves, with the time that ctx gives: here, or once their work
// has ended. wait returns when they are lost, or ctx ends.
func (p *program) StepDown(ctx context.Context) (wait func()) {
	p.noteStop()
	allowed := allowedBy(ctx)
	var beginning sync.WaitGroup
	slow := p.heldIf(func(h *Held) bool { return h.isSlowToFinish(allowed) })
	for _, h := range slow {
		h.change(func() { h.slowMoveBy = time.Now().Add(allowed) })
		if !h.isWorking() {
			beginning.Go(h.beginSlowMove)
		}
	}
	beginning.Wait()
	return func() { awaitLost(ctx, slow) }
}

// beginSlowMove begins the move that StepDown has planned, if any. Only the first seal counts, so it waits for that.
func (h *Held) beginSlowMove() {
	h.mu.Lock()
	by := h.slowMoveBy
	h.mu.Unlock()
	if by.IsZero() {
		return
	}
	h.letGoWithin(max(time.Until(by), minFinishTime), handover.Move, wire.Draining)
	soon, cancel := context.WithTimeout(h.ctx, closeWait)
	defer cancel()
	h.await(soon, func() bool { return h.move == nil || h.move.sealed })
}

// isSlowToFinish reports whether Handler.Finish needs more time than a drain gives an id, and may have it.
func (h *Held) isSlowToFinish(allowed time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.handler.Finish != nil && min(h.handler.FinishTimeout, allowed) > stopTimeout
}

// noteStop remembers the ids that are held at a step of the program's stop, for Unfinished.
func (p *program) noteStop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.atStop == nil {
		p.atStop = map[wire.ClientID]*Held{}
	}
	maps.Copy(p.atStop, p.held)
}

func (p *program) isStopping() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.atStop != nil
}

// Unfinished returns the sorted ids that were held when the program began to stop, and whose Handler.Finish has
// not returned in time.
func (p *program) Unfinished() (ids []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range p.atStop {
		h.mu.Lock()
		if h.handler.Finish != nil && !h.saved {
			ids = append(ids, h.name)
		}
		h.mu.Unlock()
	}
	slices.Sort(ids)
	return ids
}

// Shutdown is for a node or guest that closes. It takes no more ids, gives up the present ones gracefully,
// and waits for the program's running calls, all until ctx ends.
func (p *program) Shutdown(ctx context.Context) {
	p.stopAccepting()
	p.noteStop()
	code := wire.ShuttingDown
	if p.isGuest() {
		code = wire.Bye
	}
	awaitLost(ctx, p.letGoOf(allowedBy(ctx), code, func(h *Held) bool { return !h.sender }))
	ctx, cancel := context.WithTimeout(ctx, defaultFinishTimeout)
	defer cancel()
	p.closeOwnID(ctx)
	awaitLost(ctx, p.letGoOf(stopTimeout, code, func(*Held) bool { return true }))
}

func (p *program) isGuest() bool { return p.cfg.Self == 0 }

// letGoOf begins the orderly move of some ids, and returns them.
func (p *program) letGoOf(allowed time.Duration, code wire.Code, chosen func(*Held) bool) []*Held {
	moving := p.heldIf(chosen)
	for _, h := range moving {
		h.letGoWithin(allowed, handover.Move, code)
	}
	return moving
}

func (p *program) heldIf(chosen func(*Held) bool) (some []*Held) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range p.held {
		if chosen(h) {
			some = append(some, h)
		}
	}
	return some
}

// awaitLost waits for the loss of ids. Handlers that end only with the loss then get a moment to return, because the
// process may be about to exit.
func awaitLost(ctx context.Context, all []*Held) {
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
