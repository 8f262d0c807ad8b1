package api

import (
	"context"

	"imroute/node/internal/base/idempotency"
	"imroute/raftfsm"
)

// ordered has the changes of one call, which take effect once and in the order of its caller.
type ordered struct {
	*Ops
	call *idempotency.Call // nil: the call has no order
}

// ForChat returns what package api needs of o.
func (o *Ops) ForChat() ChatOps {
	return ChatOps{
		Router: o.Router, Refusals: o.Gateway.Refusals(), Sent: &o.recent.sent,
		Changes: func(call *idempotency.Call) OpsChanges { return ordered{o, call} },
	}
}

// proposeForCaller proposes a command in the name of the API's caller.
func (o *Ops) proposeForCaller(ctx context.Context, cmd *raftfsm.Command) (raftfsm.Result, error) {
	return o.Quorum.Propose(ctx, withCaller(ctx, cmd))
}

// propose also tells the call if it was superseded.
func (o ordered) propose(ctx context.Context, cmd *raftfsm.Command) (raftfsm.Result, error) {
	r, err := o.Ops.propose(ctx, cmd)
	o.call.Found(r.Superseded)
	return r, err
}
