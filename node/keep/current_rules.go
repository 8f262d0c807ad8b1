package keep

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/node/internal/history/line"
)

// awaitRules returns nil once the routing table has every rule that was in force before the call.
//
// A rule is in force when each node has applied it or has lost its incarnation. So a node with a lease has all such rules.
// But the store has its own elections, and may choose a writer without one, such as a node that has just started and has
// only an old snapshot of the table.
func (k *Keeper) awaitRules(ctx context.Context) error {
	if k.hasLease() {
		return nil
	}
	return k.cfg.Quorum.Refresh(ctx)
}

func (k *Keeper) hasLease() bool { return k.cfg.HasLease == nil || k.cfg.HasLease() }

// awaitRulesFor is awaitRules for a batch. Its nodes send the ops again after an error.
func (w *writer) awaitRulesFor(batch []written) error {
	if w.k.hasLease() || !slices.ContainsFunc(batch, needsRules) {
		return nil
	}
	ctx, cancel := context.WithTimeout(w.k.ctx, line.Silence/2)
	defer cancel()
	if w.k.awaitRules(ctx) != nil {
		return history.ErrNotWriter
	}
	return nil
}

// needsRules reports whether the policy may decide what becomes of an op: see withFacts and joinsPrivateGroup.
func needsRules(r written) bool {
	op := &r.op
	asks := op.Kind == history.Command || bringsMessage(op) && op.To.Kind == wire.ToGroup || op.Kind == history.Join && op.Sender != 0
	return asks && r.line.Err() == nil
}
