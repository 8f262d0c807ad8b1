package node

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/routing/replay"
	"imroute/node/internal/routing/topic"
	"imroute/raftfsm"
)

// newReplay starts the part that bridges the time between two sessions of a client.
func (n *Node) newReplay(l *ownership.Incarnation, joins *topic.Joins) *replay.Service {
	sv := replay.New(replay.Config{
		Self: n.id, Incarnation: l.Number(), Table: n.fsm, Memory: n.cfg.ResumeMemory, Stats: &n.metrics.replays,
		Owned: l, Joins: joins, Mesh: n.mesh, Router: n.router, Removals: n.removals, Quorum: n.quorum, Store: n.keep, Gateway: n.gateway,
	})
	l.Go(sv.Run)
	return sv
}

func (n *Node) handleFlush(ctx context.Context, _ wire.NodeID, q *replay.FlushRequest) (*struct{}, error) {
	err := n.router.AwaitSent(ctx, q.To)
	if l := n.present.Load(); l != nil && err == nil {
		err = l.Replay.AwaitLosses(ctx, q.To)
	}
	return &struct{}{}, err
}

func (n *Node) handleReplay(ctx context.Context, from wire.NodeID, q *replay.Request) (*replay.Reply, error) {
	if l := n.present.Load(); l != nil {
		return l.Replay.Handle(ctx, from, q)
	}
	return nil, wire.Errorf(wire.NotReady, "this node is not up")
}

func (n *Node) withdrawFromReplays(gone *purge.Set) {
	if l := n.present.Load(); l != nil {
		l.Replay.Withdraw(gone)
	}
}

// ending is raftfsm.FSMConfig.Ending.
func (n *Node) ending(e *raftfsm.Ending) {
	n.incarnations.Ending(n.id, e)
	if l := n.present.Load(); l != nil {
		l.Replay.NodeEnded()
	}
}
