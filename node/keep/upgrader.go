package keep

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/history"
	"imroute/node/internal/history/migration"
	"imroute/raftfsm"
)

// This file answers `imctl cluster upgrade`. The writer's part is in format.go.

// upgradeProblem returns Copy.Problem for a node that may have to migrate the store.
func (k *Keeper) upgradeProblem(ctx context.Context) string {
	c := k.home.Storage()
	if c == nil || k.home.Mismatch() != nil {
		return k.problem(ctx)
	}
	if err := c.CheckUpgrade(ctx); err != nil {
		return err.Error()
	}
	return ""
}

// upgrader implements migration.Store.
type upgrader struct{ *Keeper }

func init() {
	migration.StoreOf = func(k any) migration.Store { return upgrader{k.(*Keeper)} }
}

func (u upgrader) Check(ctx context.Context) error {
	if err := u.askNodes(ctx); err != nil || !u.home.Exists() {
		return err
	}
	// This op changes nothing, but only a store that works can take it.
	if _, err := u.DoAll(ctx, defaultTimeout, history.PushMark{}.Op()); err != nil {
		return fmt.Errorf("the store takes no writes, see `imctl cluster health`: %w", err)
	}
	if c := u.home.Storage(); c != nil {
		return c.Rehearse(ctx)
	}
	return nil
}

// askNodes returns the problem of the first running node that has one. Each may become the writer.
func (u upgrader) askNodes(ctx context.Context) error {
	for _, c := range u.askAll(ctx, careRequest{Upgrade: true}) {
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

func (u upgrader) Await(ctx context.Context) error {
	if !u.home.Exists() || !u.revised() {
		return nil
	}
	// After a failure, the writer may have to be elected, or to notice that an obstacle is gone.
	for deadline := clock.Now() + defaultTimeout; ; {
		_, err := u.DoAll(ctx, defaultTimeout, history.Op{Kind: history.Upgrade})
		if err == nil || ctx.Err() != nil {
			return err
		}
		timedOut := wire.ErrorOf(err, wire.Unavailable).Code == wire.Timeout
		switch {
		case timedOut && u.line.Writer() != 0: // it is migrating
			deadline = clock.Now() + defaultTimeout
		case clock.Now() >= deadline && timedOut:
			return cmp.Or(u.askNodes(ctx), error(errNoWriter))
		case clock.Now() >= deadline:
			return cmp.Or(u.askNodes(ctx), err) // the nodes know the remedy
		}
		clock.Sleep(ctx, history.Tick)
	}
}

func (u upgrader) Obstacle() error {
	c := u.elected()
	if c == nil {
		return nil
	}
	if f := c.Obstacle(); f != nil {
		return f
	}
	return nil
}

func (u upgrader) Restored() time.Time {
	if c := u.home.Storage(); c != nil {
		return c.Life().Restored(time.Now())
	}
	return time.Time{}
}
