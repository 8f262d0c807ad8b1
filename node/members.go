package node

import (
	"context"
	"net"

	"imroute/mesh/wire"
	"imroute/node/hold"
	"imroute/raftfsm"
)

// openMembers asks another node for a stream about the members of groups. It is an Opening without
// an id, and has the incarnation in place of the epoch.
func (n *Node) openMembers(ctx context.Context, to raftfsm.Holder) (net.Conn, error) {
	req, err := wire.Marshal(hold.Opening{Epoch: wire.Epoch(to.Incarnation)})
	if err != nil {
		return nil, err
	}
	return n.program.DialAt(ctx, to.Node, req)
}

func (n *Node) tellMembers(q hold.Opening) (func(net.Conn), error) {
	l := n.present.Load()
	if l == nil || l.Incarnation() != wire.Incarnation(q.Epoch) {
		return nil, wire.Errorf(wire.NotOwner, "this incarnation has ended")
	}
	return func(c net.Conn) { n.presence.Tell(c, l.Routed.Topics) }, nil
}
