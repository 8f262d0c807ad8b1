package node

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/walltime"
)

const correctionsFile datadir.Secret = "corrections.json"

// attachClock lets the node's clock compare itself with those of the voters, once Raft and the mesh run.
func (n *Node) attachClock(lastRun time.Time) {
	if !walltime.IsSet(n.self.Identity().NotAfter()) { // the node has never known the time
		lastRun = time.Time{}
	}
	saved, _ := n.dir.Secret(correctionsFile) // most folders have none
	n.wall.Attach(walltime.Cluster{
		Log: n.log, LastRun: lastRun, Saved: saved,
		Save: func(b []byte) error { return n.dir.SetSecret(correctionsFile, b) },
		Ask: func(ctx context.Context, voter wire.NodeID) (walltime.Reading, error) {
			return walltime.Ask(ctx, n.quorum, voter)
		},
		Voters: func() ([]wire.NodeID, error) { return n.store.Voters() },
	})
}
