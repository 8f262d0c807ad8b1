package hold

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/transport/handover"
	"imroute/node/internal/transport/slotmux"
	"imroute/node/internal/wiring"
)

// This file takes the ids of a guest to another node without losing them. DESIGN.md has the rules.

const (
	// relocationsAtOnce stays below the number of losses that a host reports at once, because each relocation
	// withholds a confirmation.
	relocationsAtOnce = 48
	relocationTries   = 3
	relocationTime    = 5 * time.Second        // to reach the next node, and again to log in there
	minPauseTime      = 100 * time.Millisecond // for the results of an id's messages
	// returnTime is how long an id with a connection looks for another node after its own has failed.
	returnTime = 10 * time.Second
)

var errMoving = errors.New("the id is being given up")

// slot is one login of an id at a node. Its flags are guarded by place.mu.
type slot struct {
	conn   net.Conn
	moves  uint64 // program.moves before it was opened
	counts bool   // its end is the loss of the id
	ended  bool
}

// place has the slot through which an id is held.
//
// Invariant: until an id is lost, exactly one slot counts, or the id is detached. No handler of a detached id begins.
// A guest detaches an id in the same step in which it stops counting that node's lease. So whoever first finds a
// lease, and then finds the id not detached, has a slot under that lease.
type place struct {
	next     atomic.Pointer[slot] // the latest one for a relocation; nil: there has been none
	detached atomic.Bool          // current has ended, and the id has a connection that waits for another slot. Set under mu

	mu       sync.Mutex // a guest takes it under its own lock
	current  *slot
	changing bool // a goroutine relocates the id, or brings it back
}

func (pl *place) begin(first *slot) {
	pl.mu.Lock()
	defer pl.mu.Unlock()
	pl.current = first
}

// isBefore reports whether the id may still be at a node that the guest has left with that call of Move.
func (pl *place) isBefore(move uint64) bool {
	pl.mu.Lock()
	defer pl.mu.Unlock()
	return pl.current.moves < move
}

// adopt makes a slot that has been welcomed the one that counts, unless it has ended already.
func (pl *place) adopt(next *slot) bool {
	pl.mu.Lock()
	defer pl.mu.Unlock()
	if !next.ended {
		pl.current.counts, next.counts = false, true
		pl.current = next
		pl.detached.Store(false)
	}
	return !next.ended
}

// beginChange returns the present slot, or nil if the id changes its node already. Otherwise endChange must follow.
func (pl *place) beginChange() *slot {
	pl.mu.Lock()
	defer pl.mu.Unlock()
	if pl.changing {
		return nil
	}
	pl.changing = true
	return pl.current
}

// openSlot connects sl to the present host.
func (h *Held) openSlot(ctx context.Context, sl *slot) (err error) {
	lose := h.lose // each attempt at the first login has its own
	sl.moves = h.program.moves.Load()
	sl.conn, err = h.program.cfg.Host.Connect(ctx, func(why wire.Code) {
		if h.endSlot(sl, why) {
			lose(h.causeOf(why))
		}
	})
	return err
}

// endSlot reports whether the id is lost with a slot. An id with a connection is detached instead if only the way to its
// node has failed, or a relocation has.
func (h *Held) endSlot(sl *slot, why wire.Code) (lost bool) {
	p, pl := h.program, &h.place
	mayReturn := (why == wire.ConnectionLost || why == wire.Superseded) && p.isGuest() && h.hasConn.Load() && p.accepting.Err() == nil
	pl.mu.Lock()
	first := !sl.ended
	sl.ended = true
	if !sl.counts || !first || !mayReturn || sl != pl.current {
		defer pl.mu.Unlock()
		return sl.counts
	}
	changing := pl.changing
	sl.counts, pl.changing = false, true
	pl.detached.Store(true)
	pl.mu.Unlock()
	return !changing && !p.goTask(h.comeBack)
}

// endChange follows beginChange or a return. It brings an id back that has been detached meanwhile.
func (h *Held) endChange() {
	pl := &h.place
	pl.mu.Lock()
	detached := pl.detached.Load()
	pl.changing = detached
	pl.mu.Unlock()
	if detached && !h.program.goTask(h.comeBack) {
		h.abandon(wire.ConnectionLost)
	}
}

// comeBack logs a detached id in again. It loses the id if another holder has it, or if no node takes it in time.
func (h *Held) comeBack() {
	h.abortStreams()
	ctx, cancel := context.WithTimeout(h.ctx, returnTime)
	defer cancel()
	defer context.AfterFunc(h.program.accepting, cancel)()
	pauses := backoff.Policy{First: 100 * time.Millisecond, Max: time.Second, Jitter: backoff.Around}
	for try := 0; ; try++ {
		next := new(slot)
		err := h.openSlot(ctx, next)
		if err == nil {
			err = h.relogin(ctx, next)
		}
		switch {
		case err == nil:
			h.endChange()
		case errors.Is(err, client.ErrAlreadyOnline):
			h.abandon(wire.Replaced)
		case err == errMoving || !clock.Sleep(ctx, pauses.Pause(try)):
			h.abandon(wire.ConnectionLost)
		default:
			continue
		}
		return
	}
}

// abandon loses an id that no node will report as lost.
func (h *Held) abandon(why wire.Code) {
	h.lose(h.causeOf(why))
	h.link.Abort(why)
}

// relocate makes one attempt to take an id to the present host, while its slot at the former one still holds it.
func (h *Held) relocate(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(h.ctx, cancel)()
	soon, cancel := context.WithTimeout(ctx, relocationTime)
	defer cancel()
	if !h.await(soon, func() bool { return !h.opening }) {
		return context.Cause(soon)
	}
	former := h.place.beginChange()
	if former == nil {
		return errors.New("the id changes its node already")
	}
	defer h.endChange()
	next := new(slot)
	if err := h.openSlot(soon, next); err != nil {
		return err
	}
	// The running handler gets the time of an orderly move. One that takes longer goes on beside the relocation. The time
	// that it has had already counts, or many long handlers would delay the ids after them beyond the drain.
	limit := min(h.handler.FinishTimeout, stopTimeout)
	finishing, cancel := context.WithTimeout(ctx, max(limit-h.handledFor(clock.Now()), min(limit, minPauseTime)))
	defer cancel()
	resume := h.link.Pause(finishing)
	defer resume()
	settled := make(chan struct{})
	defer close(settled)
	former.conn.(*slotmux.Conn).ExpectSuccessor(settled)
	soon, cancel = context.WithTimeout(ctx, relocationTime)
	defer cancel()
	return h.relogin(soon, next)
}

// relogin continues the id in another slot, or closes that.
func (h *Held) relogin(ctx context.Context, next *slot) error {
	h.enter()
	defer h.leave() // also wakes those who await the new place
	err := errMoving
	if !h.isMoving() {
		h.place.next.Store(next)
		err = h.link.Relogin(ctx)
	}
	if err != nil {
		_ = next.conn.Close() // the client may have closed it already
		return err
	}
	if h.place.detached.Load() { // another holder may have come and gone meanwhile, and fenced the former epoch
		h.epoch.Store(uint64(h.State().Epoch))
	}
	if h.isStateReplaced(ctx) {
		h.lose(errStateReplaced)
		h.link.Abort(wire.Kicked)
		return errStateReplaced
	}
	// After a pause of the process, only the lease shows that the former slot has not lasted until now.
	continuous := h.hasConn.Load() || h.program.LeaseLeft() > 0
	if !continuous || h.ctx.Err() != nil || !h.place.adopt(next) {
		h.abandon(wire.LeaseLost)
		return context.Cause(h.ctx)
	}
	var moving bool
	h.change(func() {
		if moving = h.move != nil; moving {
			h.move.final = true
		}
	})
	if moving { // that move has begun at the former node, and the next one must learn of it
		h.link.Tell(handover.Move, wire.Draining, 0)
	}
	return nil
}

func (h *Held) isMoving() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.move != nil
}

// leaveNode relocates an id that may be at a node which the guest has left with that call of Move.
func (h *Held) leaveNode(ctx context.Context, move uint64) {
	pauses := backoff.Policy{First: 100 * time.Millisecond, Max: time.Second, Jitter: backoff.Around}
	for try := 0; try < relocationTries && h.place.isBefore(move) && !h.isMoving() && cmp.Or(ctx.Err(), h.ctx.Err()) == nil; try++ {
		if err := h.relocate(ctx); err != nil && err != errMoving {
			h.program.log.Debug("an id could not change its node", "client", h.name, "err", err)
			clock.Sleep(ctx, pauses.Pause(try))
		}
	}
}

// followMove is for an id whose login has overlapped a call of Move.
func (h *Held) followMove() {
	p := h.program
	move := p.moves.Load()
	h.leaveNode(p.ctx, move)
	if h.place.isBefore(move) {
		h.letGo(handover.Move, wire.Draining)
	}
}

// departure implements wiring.Departure.
type departure struct {
	move uint64
	ids  []*Held
}

// Move is for a guest whose node is about to stop, once Host.Connect leads there no more. It does not wait. The ids
// stay at that node until it seals them, or until a call of the Departure.
func (p *program) Move() wiring.Departure {
	d := &departure{move: p.moves.Add(1)}
	d.ids = p.heldIf(func(h *Held) bool { return h.link.Login != 0 })
	p.mu.Lock()
	for _, k := range p.kinds {
		work.Wake(k.moved)
	}
	p.mu.Unlock()
	p.goTask(func() {
		for _, h := range d.ids { // their handlers can still call, even if no other node is up
			h.await(h.ctx, func() bool { return !h.place.isBefore(d.move) })
		}
		awaitLost(p.ctx, d.remaining())
		if p.self.lock(p.ctx) {
			defer p.self.unlock()
			p.self.retireLocked()
		}
	})
	return d
}

func (d *departure) remaining() []*Held {
	return slices.DeleteFunc(slices.Clone(d.ids), func(h *Held) bool { return !h.place.isBefore(d.move) })
}

func (d *departure) Relocate(ctx context.Context) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(relocationsAtOnce, len(d.ids)) {
		workers.Go(func() {
			for i := int(next.Add(1)); i <= len(d.ids); i = int(next.Add(1)) {
				d.ids[i-1].leaveNode(ctx, d.move)
			}
		})
	}
	workers.Wait()
}

func (d *departure) Release() {
	for _, h := range d.remaining() {
		if !h.place.detached.Load() {
			h.letGo(handover.Move, wire.Draining)
		}
	}
}
