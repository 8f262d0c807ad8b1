package node

import (
	"context"
	"io"
	"net"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/api/firstrestore"
)

// newRestoreGate makes the part that keeps clients out until Config.RestoreFrom is restored.
func (n *Node) newRestoreGate() (*firstrestore.Gate, error) {
	return firstrestore.New(firstrestore.Config{
		Dir: n.dir, Source: n.cfg.RestoreFrom, Founder: len(n.self.Peers.Others()) == 0, Log: n.log.With("part", "backup"),
		Admit: func(admit bool) {
			if n.member.Leased(admit); admit {
				n.becameReady()
			}
		},
		Restore: func(ctx context.Context, backup io.Reader, replace bool, begin func() error) error {
			return n.ops.RestoreAfter(ctx, backup, replace, begin)
		},
	})
}

func (n *Node) runRestore(ctx context.Context) {
	if err := n.restore.Run(ctx); err != nil {
		n.end(err)
	}
}

// admitJoiner lets no node in before the restore, because that node would admit clients.
func (n *Node) admitJoiner(ctx context.Context, q *mesh.JoinRequest, remote net.Addr) (*mesh.JoinReply, error) {
	if n.restore.Pending() {
		return nil, wire.Errorf(wire.NotReady, "the cluster is restoring a backup: try again")
	}
	return n.member.AdmitJoiner(ctx, q, remote)
}
