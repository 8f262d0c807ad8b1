package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// This file answers `imctl cluster upgrade`. The writer's part is in format.go.

// upgradeProblem returns Copy.Problem for a node that may have to migrate the store.
func (k *Coordinator) upgradeProblem(ctx context.Context) string {
	c := k.driver.Storage()
	if c == nil || k.driver.Mismatch() != nil {
		return k.problem(ctx)
	}
	if err := c.CheckUpgrade(ctx); err != nil {
		return err.Error()
	}
	return ""
}

// CheckUpgrade returns why the store could not follow a higher feature level. It changes nothing.
func (k *Coordinator) CheckUpgrade(ctx context.Context) error {
	if err := k.askNodes(ctx); err != nil || !k.driver.Exists() {
		return err
	}
	// This op changes nothing, but only a store that works can take it.
	if _, err := k.DoAll(ctx, defaultTimeout, store.PushMark{}.Op()); err != nil {
		return fmt.Errorf("the store takes no writes, see `imctl cluster health`: %w", err)
	}
	if c := k.driver.Storage(); c != nil {
		return c.Rehearse(ctx)
	}
	return nil
}

// RehearseUpgrade is CheckUpgrade for a node whose store has not started, and that therefore checks only itself.
func (k *Coordinator) RehearseUpgrade(ctx context.Context) error {
	if wrong := k.driver.Mismatch(); wrong != nil {
		return wrong
	}
	return k.driver.RehearseUpgrade(ctx)
}

// askNodes returns the problem of the first running node that has one. Each may become the writer.
func (k *Coordinator) askNodes(ctx context.Context) error {
	for _, c := range k.askAll(ctx, maintenanceRequest{Upgrade: true}) {
		switch {
		case c.Node.State == raftfsm.Down:
		case c.Err != nil:
			return fmt.Errorf("node %s: %w", c.Node.Name, c.Err)
		case c.Problem != "":
			return fmt.Errorf("node %s: %s", c.Node.Name, c.Problem)
		}
	}
	return nil
}

// AwaitUpgrade returns when the store has the format of the agreed level, or with what prevents that.
func (k *Coordinator) AwaitUpgrade(ctx context.Context) error {
	if !k.driver.Exists() {
		return nil
	}
	// After a failure, the writer may have to be elected, or to notice that an obstacle is gone.
	for deadline := clock.Now() + defaultTimeout; ; {
		_, err := k.DoAll(ctx, defaultTimeout, store.Op{Kind: store.Upgrade})
		if err == nil || ctx.Err() != nil {
			return err
		}
		timedOut := wire.ErrorOf(err, wire.Unavailable).Code == wire.Timeout
		switch {
		case timedOut && k.writerConn.Writer() != 0: // it is migrating
			deadline = clock.Now() + defaultTimeout
		case clock.Now() >= deadline && timedOut:
			return cmp.Or(k.askNodes(ctx), error(errNoWriter))
		case clock.Now() >= deadline:
			return cmp.Or(k.askNodes(ctx), err) // the nodes know the remedy
		}
		clock.Sleep(ctx, store.Tick)
	}
}

// UpgradeObstacle returns why this node, as the writer, has failed to migrate the store, or nil.
func (k *Coordinator) UpgradeObstacle() error {
	c := k.elected()
	if c == nil {
		return nil
	}
	if f := c.Obstacle(); f != nil {
		return f
	}
	return nil
}

// Restored returns when the store was last restored or recovered, or the zero time. Only the writer is
// sure to know. It must not be called while the MQTT state is being read.
func (k *Coordinator) Restored() time.Time {
	if c := k.driver.Storage(); c != nil {
		return c.Timeline().Restored(k.cfg.Clock.Now())
	}
	return time.Time{}
}
