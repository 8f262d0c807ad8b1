package ops

import (
	"context"

	"imroute/node/admin"
	"imroute/raftfsm"
)

// revised reports whether the cluster has agreed on raftfsm.RevisionFeatureLevel. This node's table
// may lag behind, so it says no only after a linearizable read.
func (o *Ops) revised(ctx context.Context) (bool, error) {
	if o.Table.FeatureLevel() >= raftfsm.RevisionFeatureLevel {
		return true, nil
	}
	if err := o.Quorum.Refresh(ctx); err != nil {
		return false, err
	}
	return o.Table.FeatureLevel() >= raftfsm.RevisionFeatureLevel, nil
}

// needRevision returns an error that names a feature, unless the cluster is revised.
func (o *Ops) needRevision(ctx context.Context, feature string) error {
	switch revised, err := o.revised(ctx); {
	case err != nil:
		return noQuorum(err, "whether the cluster has "+feature)
	case !revised:
		return admin.Errorf(admin.StatusConflict, "this cluster has no %s yet", feature).
			WithHint("once all nodes run this version, run `imctl cluster upgrade`")
	}
	return nil
}
