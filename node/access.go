package node

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/session"
	"imroute/raftfsm"
)

// newAccess makes the part that guards private groups. It needs the keeper and the quorum client.
func (n *Node) newAccess() *access.Guard {
	g := access.New(n.ctx, access.Config{
		Table: n.fsm, Prove: n.refresh,
		Host: session.GroupHost{Table: n.fsm, Presence: n.presence, Keeper: n.keep, Life: n.present.Load},
		// A session is not read while it waits, so its pings get no answer.
		Wait: min(session.DefaultTimeout, n.cfg.Idle/3),
		IsMember: func(ctx context.Context, s access.Seat) (bool, error) {
			return n.keep.IsMember(ctx, s.Group, s.User)
		},
		Ask: func(ctx context.Context, to wire.NodeID, q *access.FenceRequest) error {
			return n.quorum.Ask(ctx, to, wire.CallFenceGroups, q, &struct{}{})
		},
	})
	n.mesh.Handle(wire.CallFenceGroups, wire.Answer(g.HandleFence))
	return g
}

func (n *Node) runAccess(context.Context) {
	n.access.Run(n.fsm.Subscribe(1024, raftfsm.GroupAccessChanged))
}
