package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/member"
	"imroute/raftfsm/store"
)

// openRouting starts the Raft group of the routing table, with an empty log in place of a damaged one.
func (n *Node) openRouting(ctx context.Context) error {
	log, isNew := n.log.With("part", "raft"), n.dir.LastBoot() == 0
	hasNoState := func() bool { return isNew && !n.store.HasState() }
	open := func(floor uint64) (err error) {
		if n.lineage, err = member.NewLineage(n.dir, n.mesh.Layer(mesh.RoutingRaft), log, hasNoState, n.end); err != nil {
			return err
		}
		n.store, err = store.Open(store.Config{
			Dir: n.dir.RaftDir(), Local: n.id, FSM: n.fsm, Layer: n.lineage, Await: n.mesh.AwaitRaft, Logger: log,
			Heartbeat: n.cfg.Timings.Heartbeat, Election: n.cfg.Timings.Election, Fatal: n.fatal, StoreDeadline: n.cfg.DiskTimeout,
			RequireState: !isNew && floor == 0, VoteFloor: floor, BeforeWrite: n.cfg.Host.BeforeWrite,
		})
		return err
	}
	damage := open(0)
	if !errors.Is(damage, store.ErrDamaged) || errors.Is(damage, wire.ErrNewer) {
		return damage
	}
	floor, err := n.self.GiveUpLog(ctx, n.mesh, damage)
	if err != nil {
		return err
	}
	return open(floor)
}

// blameDisk adds member.ErrDisk to the cause of the node's end, where that applies.
func (n *Node) blameDisk(cause error) error {
	if n.store == nil || !datadir.IsDiskFault(cause) && !errors.Is(cause, store.ErrDamaged) {
		return cause
	}
	if voters, err := n.store.Voters(); err != nil || slices.Equal(voters, []wire.NodeID{n.id}) {
		return cause
	}
	return fmt.Errorf("%w: %w", member.ErrDisk, cause)
}
