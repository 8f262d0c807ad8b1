//go:build !imroute_nostore

package drivers

import (
	"context"
	"io"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/embedded"
	"imroute/node/internal/store/postgres"
	"imroute/raftfsm/raftgroup"
)

// Choose returns the driver that a node was started for.
func Choose(host store.Host, peers store.Peers, local store.Local) store.Driver {
	if host.Database != "" {
		return postgres.NewDriver(host, peers, local, embedded.OpenDump)
	}
	return embedded.NewDriver(host, peers, local)
}

// Recover makes the copy in the folder of a stopped node a member of a group that has only these
// voters. See store.Recover. raft needs only Local and Logger.
func Recover(dir string, wasMember bool, raft raftgroup.Config, voters []wire.NodeID) error {
	return embedded.Recover(embedded.GroupConfig{Dir: dir, WasMember: wasMember, Raft: raft}, voters)
}

// BackupScratch makes a backup from a scratch copy of a stopped node's folder. raft is as for Recover.
func BackupScratch(ctx context.Context, dir string, raft raftgroup.Config) (io.ReadCloser, int64, error) {
	return embedded.BackupScratch(ctx, embedded.GroupConfig{Dir: dir, Raft: raft})
}
