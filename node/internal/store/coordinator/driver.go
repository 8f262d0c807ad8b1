package coordinator

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

// This file runs the Driver, and answers for it.

// runDriver opens the store, and looks after it.
func (k *Coordinator) runDriver() {
	k.group.Go(func() { k.driver.Repair(k.ctx) })
	said := "" // each reason is logged once
	for k.ctx.Err() == nil {
		// Until the copies have followed the voters, the store still depends on the former ones.
		voters := k.cfg.Routing.MembersChange()
		text := ""
		if err := k.driver.Reconcile(k.ctx); err != nil && k.ctx.Err() == nil {
			text = err.Error()
		}
		if text != "" && text != said {
			k.cfg.Log.Warn("the replicas of the stored conversations are not in order; trying again", "err", text)
		}
		said = text
		select {
		case <-time.After(clock.UntilTick(store.Tick)):
		case <-voters:
		case <-k.ctx.Done():
		}
	}
}

// elected returns the open store if this node leads the election of its writer, and otherwise nil.
func (k *Coordinator) elected() store.Storage {
	if c := k.driver.Storage(); c != nil && k.driver.Election().IsLeader() {
		return c
	}
	return nil
}

// cause is this node's failure in words for clients, or "".
func (k *Coordinator) cause() string {
	if f := k.driver.Failure(); f != nil {
		return f.Cause
	}
	return ""
}

// cutOff returns an error while this node cannot reach the store. It takes no ops then, so that their
// nodes keep them for the next writer, and know that they are not stored.
func (k *Coordinator) cutOff() error {
	if f := k.driver.Failure(); f != nil && f.Unreachable {
		return wire.Errorf(wire.Unavailable, "%s", f.Cause)
	}
	return nil
}

// InDatabase reports whether conversations are in a database that the nodes do not look after.
func (k *Coordinator) InDatabase() bool { return k.driver.Exists() && !k.driver.OnNodes() }

// DatabaseGeneration returns the generation of the cluster that last wrote to the database. A
// restored cluster must exceed it, or it cannot write. It is 0 without a database.
func (k *Coordinator) DatabaseGeneration(ctx context.Context) (uint16, error) {
	return k.driver.Generation(ctx)
}

// Copied returns the last change in this node's copy. It is 0 without one, and with a database.
func (k *Coordinator) Copied() store.At { return k.driver.Copied() }

// OnNodes reports whether the store exists, and the nodes keep its copies.
func (k *Coordinator) OnNodes() bool { return k.driver.OnNodes() }

// Filling reports whether this node votes on routes while its copy is still being filled. Until then,
// the loss of another copy can end the store.
func (k *Coordinator) Filling() bool { return k.driver.Filling() }

// SpareBacklog is Backlog for the copies without a vote.
func (k *Coordinator) SpareBacklog(ctx context.Context) map[wire.NodeID]uint64 {
	if !k.driver.OnNodes() || k.elected() == nil {
		return nil
	}
	return k.driver.Election().NonvoterBacklog(ctx)
}

// Backlog is store.Store.Backlog for the copies of the store. It is nil with a database.
func (k *Coordinator) Backlog(ctx context.Context) map[wire.NodeID]uint64 {
	if !k.driver.OnNodes() || k.elected() == nil {
		return nil
	}
	return k.driver.Election().Backlog(ctx)
}
