package ops

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api/chat"
	"imroute/node/internal/api/order"
	"imroute/raftfsm"
)

// ordered has the changes of one call, which take effect once and in the order of its caller.
type ordered struct {
	*Ops
	call *order.Call // nil: the call has no order
}

// ForChat returns what the newer calls of the HTTP API need of o.
func (o *Ops) ForChat() chat.Ops {
	return chat.Ops{
		Router: o.Router, Refusals: o.Gateway.Refusals(), Sent: &o.recent.sent,
		Changes: func(call *order.Call) chat.OlderChanges { return ordered{o, call} },
	}
}

// stamp returns the stamp for the call's command, if the cluster knows stamps.
func (o ordered) stamp() wire.Stamp {
	if o.Table.FeatureLevel() < raftfsm.DeliveryFeatureLevel {
		return wire.Stamp{}
	}
	return o.call.Stamp()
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

// The methods below are the same changes without an order.

// Ban has the cluster agree on a ban. Each node then closes the sessions that it holds.
func (o *Ops) Ban(ctx context.Context, client wire.ClientID, ttl time.Duration, reason string) (admin.Ban, error) {
	return ordered{Ops: o}.Ban(ctx, client, ttl, reason)
}

func (o *Ops) Unban(ctx context.Context, client wire.ClientID) error {
	return ordered{Ops: o}.Unban(ctx, client)
}

// SetBlocked makes a user block another one, or ends that. It returns once the change holds on every node.
func (o *Ops) SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error {
	return ordered{Ops: o}.SetBlocked(ctx, user, other, blocked)
}

func (o *Ops) SetMember(ctx context.Context, group wire.Topic, user string, member bool) error {
	return ordered{Ops: o}.SetMember(ctx, group, user, member)
}

// ForgetUser deletes what is stored of a user. A repeated call finds what is left.
func (o *Ops) ForgetUser(ctx context.Context, user wire.ClientID) (admin.UserForgotten, error) {
	return ordered{Ops: o}.ForgetUser(ctx, user)
}

// SetGroup changes the settings of a group, and returns them once they hold on all nodes.
func (o *Ops) SetGroup(ctx context.Context, group wire.Topic, change admin.GroupChange) (admin.GroupSettings, error) {
	return ordered{Ops: o}.SetGroup(ctx, group, change)
}

// SetMuted stops a user from sending to a group, or ends that. It returns like SetGroup.
func (o *Ops) SetMuted(ctx context.Context, group wire.Topic, user string, muted bool) error {
	return ordered{Ops: o}.SetMuted(ctx, group, user, muted)
}

// SetWriter lets a user send announcements to a group, or ends that. It returns like SetGroup.
func (o *Ops) SetWriter(ctx context.Context, group wire.Topic, user string, writer bool) error {
	return ordered{Ops: o}.SetWriter(ctx, group, user, writer)
}

// SetGroupDefault sets the default of a tenant, or of admin.EveryTenant. It returns like SetGroup.
func (o *Ops) SetGroupDefault(ctx context.Context, tenant, value string) error {
	return ordered{Ops: o}.SetGroupDefault(ctx, tenant, value)
}
