package coordinator

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// Versions identifies what the store has, as far as this node knows. It does not block.
func (k *Coordinator) Versions() raftfsm.Versions {
	if k.driver.Mismatch() != nil {
		return raftfsm.UnknownVersions()
	}
	return k.driver.Versions()
}

// CurrentVersions is like Versions, but covers every op that the writer had begun to store before the call.
func (k *Coordinator) CurrentVersions(ctx context.Context) (raftfsm.Versions, error) {
	if !k.OnNodes() {
		return k.Versions(), nil
	}
	if _, err := k.DoAll(ctx, defaultTimeout, store.PushMark{}.Op()); err != nil { // it changes nothing
		return nil, err
	}
	var r Copy
	err := k.cfg.Quorum.Ask(ctx, k.reads.Writer(), wire.CallStore, &maintenanceRequest{Versions: true}, &r)
	return r.Versions, err
}

// HasData reports whether the store has anything to lose, of whichever kind. The embedded store answers by its Versions,
// which also decide whether a cluster may give way to another one. A database keeps none, and may be full although the
// cluster is new, so it is read.
func (k *Coordinator) HasData(ctx context.Context) (bool, error) {
	if !k.InDatabase() {
		versions, err := k.CurrentVersions(ctx)
		return len(versions) > 0, err
	}
	return store.HasRows(k.asking(ctx))
}

// versionsAtWriter fails unless a majority confirms that this node writes.
func (k *Coordinator) versionsAtWriter(ctx context.Context) (*Copy, error) {
	if _, err := k.prover.writing(ctx, true); err != nil {
		return nil, err
	}
	return &Copy{Versions: k.Versions()}, nil
}
