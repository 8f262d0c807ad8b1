package guest

import (
	"context"
	"time"

	"imroute/node/internal/base/work"
	"imroute/node/internal/wiring"
)

// This file has what a guest does when its host drains or stops. node/hold/DESIGN.md explains the steps.

const (
	// nextHostWait is how long the ids wait for another node, before they are given up.
	nextHostWait = 3 * time.Second
	// successorWait is how long the guest withholds the confirmation for an id that relocates. A host disconnects a
	// guest that takes a whole lease.
	successorWait = Lease - time.Second
)

// leave sends new logins to the next host, and begins to move the present ones. paced is signal.Paced.
func (v *visit) leave(paced bool) {
	g := v.g
	g.mu.Lock()
	was, found, failed := v.resignLocked(), g.found, g.failed
	g.mu.Unlock()
	if was {
		move := g.program.Move()
		close(v.leaving)
		g.group.Go(func() { v.depart(move, found, failed) })
	}
	if !paced {
		work.Wake(v.unpaced)
	}
}

// depart relocates the ids if another node is found. The remaining ones finish their work and are lost: at the host's
// pace, or all at once if it sets none.
func (v *visit) depart(move wiring.Departure, found, failed <-chan struct{}) {
	if v.relocates.Load() {
		select {
		case <-found:
			move.Relocate(v.ctx)
		case <-failed:
		case <-time.After(nextHostWait):
		case <-v.ctx.Done():
		}
		v.relocates.Store(false)
		v.sendSignOfLife()
	}
	select {
	case <-v.unpaced:
		move.Release()
	case <-v.ctx.Done():
	}
}

// confirmRelocation answers the host's report that the id of a slot has logged in elsewhere. Until that answer, the host
// lets no other holder have the id.
func (v *visit) confirmRelocation(lost signal) {
	ctx, cancel := context.WithTimeout(v.ctx, successorWait)
	defer cancel()
	v.slots.AwaitSuccessor(ctx, uint32(lost.Lost))
	v.confirm(lost)
}
