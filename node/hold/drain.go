package hold

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
)

// usualDrain is the time of a guest's drain whose context has no deadline.
const usualDrain = 16 * time.Second

// Drain is for a guest that is about to call Shutdown with the same context. It withdraws the kinds, refuses new ids,
// and gives up the present ones at the pace of a node's drain. Running handlers and open streams may finish meanwhile.
// It takes up to two thirds of the time that ctx has left.
func (p *program) Drain(ctx context.Context) {
	p.draining.Store(true)
	p.stopAccepting()
	p.noteStop()
	total, allowed := usualDrain, allowedBy(ctx)
	if deadline, ok := ctx.Deadline(); ok {
		total = time.Until(deadline) / 3 * 2
	}
	whole, end := ctx, time.Now().Add(total)
	left := func() time.Duration { return time.Until(end) - time.Second }
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	leaving := p.letGoOf(allowed, wire.Draining, func(h *Held) bool { return h.isSlowToFinish(allowed) && !h.isWorking() })
	p.letGoOf(allowed, wire.Bye, func(h *Held) bool { return ondemand.IsInstance(h.ID()) })
	ids := p.heldIf(func(h *Held) bool { return !h.sender && !h.isMoving() })
	release := func(h *Held) {
		h.letGoWithin(allowedBy(whole), handover.Move, wire.Draining)
		leaving = append(leaving, h)
	}
	pending := handover.Pending[*Held]{Left: left, Waits: (*Held).waitsForWork, Release: release}
	next := clock.Now()
	last := next + handover.TurnsTime(total)
	for i, h := range ids {
		if h.ctx.Err() != nil { // its device has left by itself
			continue
		}
		if !clock.Sleep(ctx, next-clock.Now()) {
			return
		}
		pending.Turn(h)
		next += handover.Pause(last-next, len(ids)-i)
	}
	pending.Finish(ctx)
	awaitLost(ctx, leaving)
	p.AwaitStreams(ctx)
}
