package ops

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/api/order"
	"imroute/raftfsm"
)

// stampOf returns the stamp for the command of a call, if the cluster knows stamps.
func (o *Ops) stampOf(ctx context.Context) wire.Stamp {
	if o.Table.FeatureLevel() < raftfsm.DeliveryFeatureLevel {
		return wire.Stamp{}
	}
	return order.Of(ctx).Stamp()
}

// proposeForCaller proposes the command of a call, and tells the call if it was superseded.
func (o *Ops) proposeForCaller(ctx context.Context, cmd *raftfsm.Command) (raftfsm.Result, error) {
	r, err := o.Quorum.Propose(ctx, withCaller(ctx, cmd))
	order.Of(ctx).Found(r.Superseded)
	return r, err
}
