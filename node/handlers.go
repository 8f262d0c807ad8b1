package node

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/api/settings"
)

// refresh calls Refresh of the quorum client. Parts that are made before that client can use it.
func (n *Node) refresh(ctx context.Context) error { return n.quorum.Refresh(ctx) }

// registerHandlers names the handler for each kind of call from other nodes.
func (n *Node) registerHandlers() {
	handle := n.mesh.Handle
	handle(wire.CallConfirm, wire.Answer(func(_ context.Context, _ wire.NodeID, q *wire.ConfirmRequest) (*wire.ConfirmReply, error) {
		return &wire.ConfirmReply{Nonce: q.Nonce, Term: n.store.Term()}, nil
	}))
	handle(wire.CallRenew, wire.Answer(n.lead.HandleRenew))
	handle(wire.CallRead, wire.Answer(n.lead.HandleRead))
	handle(wire.CallPropose, wire.Answer(n.lead.HandlePropose))
	handle(wire.CallRevoke, wire.Answer(n.own.HandleRevoke))
	handle(wire.CallAges, wire.Answer(n.own.HandleAges))
	handle(wire.CallRemoved, wire.Answer(n.removals.Handle))
	handle(wire.CallCensus, n.counts.Handle)
	handle(wire.CallClock, wire.Answer(n.wall.Answer))
	handle(wire.CallMoving, wire.Answer(n.moves.Handle))
	n.ops.Register()
	n.mesh.Handle(wire.CallBackups, wire.Answer(n.backups.Answer))
	handle(wire.CallSettings, wire.Answer(settings.New(n.cfg.comparedFlags()).Answer))
}
