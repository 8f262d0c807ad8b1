package node

import (
	"context"

	"imroute/mesh/lane"
	"imroute/mesh/wire"
	"imroute/node/gateway"
	"imroute/node/quorum"
	"imroute/node/route"
)

// newRouter gives the router access to the parts that it uses. Open makes most of them later.
func (n *Node) newRouter() *route.Router {
	return route.New(n.ctx, route.Config{
		Self: n.id, Table: n.fsm,
		Locate:   func(ctx context.Context, c wire.ClientID) (quorum.Location, error) { return n.quorum.Locate(ctx, c) },
		Refresh:  n.refresh,
		Life:     n.routed,
		HasLease: n.lease.Likely,
		// One recipient has one lane, so that its messages stay in order.
		Lane: func(owner wire.NodeID, to wire.ClientID) *lane.Session {
			return n.mesh.Lane(owner, int(to.Hash()%uint64(n.mesh.Lanes())))
		},
		Connected: func(id wire.NodeID) bool { return n.mesh.Connected(id) },
		Sessions: func(yield func(route.Session) bool) {
			n.gateway.Sessions(func(s *gateway.Session) bool { return yield(s) })
		},
		MaxBytes:    n.cfg.PendingMax,
		Trace:       &n.trace,
		Undelivered: n.backends.Undelivered,
		Blocks:      n.fsm.Blocks,

		Subscriptions: n.subscriptions(),
	})
}

// outsider is a sender that is no member of the group. It learns how many members were not reached,
// but not their names.
type outsider struct{ *gateway.Session }

func (o outsider) Ended(counter uint64, out wire.Outcome) {
	out.Missed.IDs = nil
	o.Session.Ended(counter, out)
}
