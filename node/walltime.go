package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/walltime"
)

// attachClock lets the node's clock compare itself with those of the voters, once Raft and the mesh run.
func (n *Node) attachClock(lastRun time.Time) {
	if !walltime.IsSet(n.self.Identity().NotAfter()) { // the node has never known the time
		lastRun = time.Time{}
	}
	n.wall.Attach(walltime.Cluster{
		Log: n.log, Ask: n.askClock, LastRun: lastRun,
		Voters: func() ([]wire.NodeID, error) { return n.store.Voters() },
	})
}

func (n *Node) handleClock(context.Context, wire.NodeID, *struct{}) (*walltime.Reading, error) {
	return new(n.wall.Reading()), nil
}

// askClock reads a voter's clock. Releases up to 0.4.0 refuse the call, but have the time among their details.
func (n *Node) askClock(ctx context.Context, voter wire.NodeID) (r walltime.Reading, err error) {
	err = n.quorum.Ask(ctx, voter, wire.CallClock, struct{}{}, &r)
	if refusal, ok := errors.AsType[*wire.Error](err); ok && refusal.Code != wire.Overloaded {
		var detail admin.Detail
		err = n.quorum.Ask(ctx, voter, wire.CallDetail, struct{}{}, &detail)
		r.System = int64(detail.ClockMS)
	}
	return r, err
}

// lastWritten returns the latest time at which a file below dir was changed. It skips what it cannot read.
func lastWritten(dir string) (last time.Time) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err == nil {
			if info, err := entry.Info(); err == nil && info.ModTime().After(last) {
				last = info.ModTime()
			}
		}
		return nil
	})
	return last
}
