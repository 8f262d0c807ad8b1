package cluster

import (
	"context"
	"errors"
	"fmt"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// This file has those methods of mesh.Membership that belong to no other topic.

// Standing returns what this node tells a peer in its hello.
func (m *Member) Standing(to wire.NodeID) mesh.Standing {
	voters := m.voters()
	return mesh.Standing{
		Lineage: m.Lineage.Count(), Seen: m.self.Peers.Boot(to),
		Quorum: &mesh.Quorum{Voters: voters[:min(len(voters), mesh.MaxQuorumVoters)], Works: m.Lease.Holds(clock.Now())},
	}
}

// VerifyPeer fails if the peer has seen a later start of this node than the data folder knows.
func (m *Member) VerifyPeer(theirs mesh.Standing) error { return m.Owner.CheckBoot(theirs.Seen) }

// OnRejected ends this process if another one runs as the same node, because the two could vote twice and deliver
// twice. It only notes a refusal by a recovered cluster. It may precede Attach.
func (m *Member) OnRejected(err error) {
	switch {
	case m.ctx.Err() != nil:
		return // the process is ending already
	case errors.Is(err, mesh.ErrRecovered):
		m.self.laterLineage.Store(&stranger{at: clock.Now()})
		return
	}
	dir := m.self.cfg.Dir
	if !dir.SameLock() { // a later start would get in while the original is cut off
		err = errors.Join(err, dir.MarkAsCopy())
	}
	m.stop(fmt.Errorf("%w: both processes use copies of one data folder (here %s): never run both; "+
		"once the original runs, delete the copy, and start its node with an empty folder, --join and a token", err, dir.Path()))
}

// Dismiss takes the vote of a member that has lost its routing log: see GiveUpLog.
func (m *Member) Dismiss(ctx context.Context, id wire.NodeID) (floor uint64, err error) {
	return m.Store.Dismiss(ctx, id)
}

// GuestKeys is Self.GuestKeys.
func (m *Member) GuestKeys(yield func([]byte) bool) { m.self.GuestKeys(yield) }
