package node

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/access"
	"imroute/node/internal/session"
	"imroute/raftfsm"
)

// newPolicy makes the part that decides who may do what. It needs the keeper and the quorum client.
func (n *Node) newPolicy() *access.Policy {
	p := access.New(n.ctx, access.Config{
		Table: n.fsm, Hooks: n.hooks.ForPolicy(), Prove: n.refresh, Accounts: n.accounts,
		Defaults: auth.Rules{Dev: n.cfg.Dev, FriendsOnly: n.cfg.Friends != nil},
		Host:     session.GroupHost{Rules: n.tableRules(), Presence: n.presence, Keeper: n.keep, Life: n.present.Load},
		NoEdits:  n.cfg.NoClientEdits, NoStreams: n.cfg.NoClientStreams,
		// A session is not read while it waits, so its pings get no answer.
		Wait: min(session.DefaultTimeout, n.cfg.Idle/3),
		IsMember: func(ctx context.Context, s access.Seat) (bool, error) {
			return n.keep.IsMember(ctx, s.Group, s.User)
		},
		Ask: func(ctx context.Context, to wire.NodeID, q *access.FenceRequest) error {
			return n.quorum.Ask(ctx, to, wire.CallFenceGroups, q, &struct{}{})
		},
	})
	n.mesh.Handle(wire.CallFenceGroups, wire.Answer(p.Guard.HandleFence))
	return p
}

// tableRules is the policy for parts that are made before it.
func (n *Node) tableRules() access.TableRules { return access.TableRules{Table: n.fsm} }

func (n *Node) runGuard(context.Context) {
	n.policy.Guard.Run(n.fsm.Subscribe(1024, raftfsm.GroupAccessChanged))
}
