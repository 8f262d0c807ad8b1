package ops

import (
	"context"

	"imroute/node/admin"
	"imroute/raftfsm"
)

// Changes returns a page of the feed of stored changes. It does not wait for one.
func (o *Ops) Changes(ctx context.Context, q admin.ChangeQuery) (admin.ChangePage, error) {
	if err := o.caughtUp(); err != nil {
		return admin.ChangePage{}, err
	}
	if o.Table.FeatureLevel() < raftfsm.RevisionFeatureLevel {
		if err := o.fresh(ctx, "whether this cluster has a feed of changes"); err != nil {
			return admin.ChangePage{}, err
		}
	}
	if o.Table.FeatureLevel() < raftfsm.RevisionFeatureLevel {
		return admin.ChangePage{}, admin.Errorf(admin.StatusConflict, "this cluster has no feed of changes yet").
			WithHint("once all nodes run this version, `imctl cluster upgrade`")
	}
	return o.Keeper.Changes(ctx, q)
}
