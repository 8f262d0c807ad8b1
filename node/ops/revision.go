package ops

import (
	"context"

	"imroute/node/internal/api/chat"
	"imroute/raftfsm"
)

func (o *Ops) agreed() chat.Levels { return chat.Levels{Table: o.Table, Quorum: o.Quorum} }

// revised reports whether the cluster has agreed on raftfsm.RevisionFeatureLevel.
func (o *Ops) revised(ctx context.Context) (bool, error) {
	return o.agreed().Has(ctx, raftfsm.RevisionFeatureLevel)
}

// needRevision returns an error that names a feature, unless the cluster is revised.
func (o *Ops) needRevision(ctx context.Context, feature string) error {
	return o.agreed().Need(ctx, raftfsm.RevisionFeatureLevel, "this cluster has no "+feature+" yet")
}
