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
		Ask: n.quorum.Ask, Connected: n.mesh.Connected,
		AwaitFanout: n.router.AwaitFanout, AwaitStore: n.keep.AwaitChanges, AwaitSweep: n.removals.Await, FollowsStore: n.keep.FollowsStore,
		AwaitJoins: func(ctx context.Context) error {
			registered := l.Agreed()
			if err := joins.Wait(ctx); err != nil {
				return err
			}
			return n.fsm.WaitApplied(ctx, registered)
		},
		ReportLoss:   n.router.ReportLoss,
		Blocks:       n.tableRules().Blocks,
		Banned:       func(id wire.ClientID) bool { return n.policy.MayConnect(id) != nil },
		FreeSessions: func() int { return n.cfg.MaxSessions - n.gateway.Count() },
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
