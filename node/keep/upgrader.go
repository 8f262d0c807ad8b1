package keep

import (
	"cmp"
	"context"
	"fmt"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/history"
	"imroute/node/internal/migration"
	"imroute/raftfsm"
)

// This file answers `imctl cluster upgrade`. The writer's part is in format.go.

// upgradeProblem returns Copy.Problem for a node that may have to migrate the store.
func (k *Keeper) upgradeProblem(ctx context.Context) string {
	c := k.copy.Load()
	if c == nil || c.sql == nil || k.wrongStore() != nil {
		return k.problem(ctx)
	}
	if err := c.sql.CheckMigration(ctx); err != nil {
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
	if err := u.askNodes(ctx); err != nil || !u.stores() {
		return err
	}
	// This op changes nothing, but only a store that works can take it.
	if _, err := u.DoAll(ctx, defaultTimeout, history.Op{Kind: history.Pushed}); err != nil {
		if u.InDatabase() {
			return fmt.Errorf("the database takes no writes, see `imctl cluster health`: %w", err)
		}
		return errNoWriter
	}
	if c := u.copy.Load(); c != nil && c.sql != nil {
		return c.sql.Rehearse(ctx)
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
	if !u.stores() || !u.revised() {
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
		clock.Sleep(ctx, copyTick)
	}
}

func (u upgrader) Obstacle() error {
	if c, f := u.copy.Load(), u.writer.obstacle.Load(); f != nil && c.IsLeader() {
		return f
	}
	return nil
}
