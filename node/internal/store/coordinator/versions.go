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

// versionsAtWriter fails unless a majority confirms that this node writes.
func (k *Coordinator) versionsAtWriter(ctx context.Context) (*Copy, error) {
	if _, err := k.prover.writing(ctx, true); err != nil {
		return nil, err
	}
	return &Copy{Versions: k.Versions()}, nil
}
