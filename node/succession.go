package node

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/routing/succession"
)

// announceStart tells the other members that the former process is gone, if the lock proves that. They compare
// the address. It needs only the mesh. Their own notices arrive once the mesh is open, when all parts exist.
func (n *Node) announceStart() {
	n.notices = succession.New(n.ctx, succession.Config{
		Self: n.id, Mesh: n.mesh, Others: n.self.Peers.Others, Boot: n.self.Peers.Boot,
		Elections: []func(context.Context, wire.NodeID){
			func(ctx context.Context, gone wire.NodeID) { n.store.ReplaceLeader(ctx, gone) },
			func(ctx context.Context, gone wire.NodeID) { n.keep.ReplaceWriter(ctx, gone) },
		},
		Expire: func(node wire.NodeID, boot wire.Boot) { n.lead.Gone(node, boot) },
	})
	n.mesh.Handle(wire.CallGone, n.notices.Handle)
	if n.dir.SameLock() {
		n.announced = n.notices.Announce(n.dir.LastBoot(), !n.dir.HasSecret(datadir.Guests))
	}
}

// resign tells the other members that this node has failed. All holders must be fenced. If another node
// leads, SayDown ends the incarnation. Otherwise the next leader must, because Raft may have stopped here.
func (n *Node) resign(ctx context.Context) {
	boot := wire.Boot(n.boot.Load())
	if !n.failed.Load() || boot == 0 { // without an incarnation, this process may run on a copy of the folder
		return
	}
	n.lease.Drop()
	leader, known := n.store.Leader()
	n.notices.Resign(ctx, boot, !known || leader == n.id)
}
