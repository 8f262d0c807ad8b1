package coordinator

import (
	"context"
	"log/slog"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/node/internal/store/writerconn"
)

// A rule, such as a mute or a block, is in force when each node has applied it or has lost its incarnation. So a node with a
// lease has all rules that are in force. But the store needs no lease: a node that has just started, and has only an old snapshot
// of the routing table, may be elected as its writer, and may take the calls of back ends. Such a node must first bring its
// table up to date.

const rulesPause = 50 * time.Millisecond

// AwaitRules waits until the routing table has every rule that was in force before the call, and returns the rest of the
// timeout. Call it before Send or Do, unless you have checked the lease.
func (k *Coordinator) AwaitRules(ctx context.Context, timeout time.Duration) (left time.Duration, why *wire.Error) {
	if k.cfg.Lease.Holds(clock.Now()) {
		return timeout, nil
	}
	deadline := clock.Now() + timeout
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for k.cfg.Quorum.Refresh(ctx) != nil {
		if !clock.Sleep(ctx, rulesPause) {
			return 0, errStarting
		}
	}
	return max(deadline-clock.Now(), time.Millisecond), nil
}

// hasRules is AwaitRules for the writer's own work, which is tried again. It gives up before a connection would count as silent.
func (k *Coordinator) hasRules(ctx context.Context) bool {
	_, why := k.AwaitRules(ctx, writerconn.Silence/2)
	return why == nil
}

// awaitRules precedes each batch. After an error, the nodes send its ops again.
func (w *writer) awaitRules() error {
	if w.k.hasRules(w.k.ctx) {
		return nil
	}
	if w.k.ctx.Err() == nil {
		w.k.log.Write(slog.LevelWarn, "rules", "this node stores nothing until it has a lease, or reaches the routing table's leader")
	}
	return store.ErrNotWriter
}
