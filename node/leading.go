package node

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/history/nostore"
	"imroute/node/lead"
	"imroute/raftfsm"
)

func (n *Node) newLeader() *lead.Leader {
	t := n.cfg.Timings
	return lead.New(n.ctx, lead.Config{
		Self: n.id, Store: n.store, Table: n.fsm, Quorum: n.quorum, Log: n.log, Audit: n.audit.Logger,
		Lease: t.Lease, Margin: t.Margin, Election: t.Election,
		Now: n.wall.Now, KnowsTime: n.wall.Settled, Corrections: n.wall.Corrections,
		Founding: n.founding, Leaving: n.member.Leaving, Generation: n.lineage.Generation,
		Needed: func(ctx context.Context, id wire.NodeID) bool { return n.ops.NeededAsVoter(ctx, id) },
		Ending: func(node wire.NodeID, ends wire.Incarnation) func(bool) {
			return n.backends.Ending(n.fsm, node, ends)
		},
		Confirmed: func(d time.Duration) { n.metrics.observe.ConfirmTerm.Observe(d.Seconds()) },
	})
}

// founding returns the first entries of a cluster.
func (n *Node) founding() ([]*raftfsm.Command, error) {
	policy, err := raftfsm.ParseDuplicatePolicy(n.cfg.Duplicate)
	if err != nil {
		return nil, err
	}
	first := &raftfsm.Command{
		Kind: raftfsm.KindInit, ClusterID: n.self.Identity().Cluster, CACert: n.self.Identity().CAPEM,
		Settings: raftfsm.SettingsChange{Duplicate: &policy, OnePerClass: &n.cfg.OnePerClass, Voters: &n.cfg.Voters},
		Level:    min(n.cfg.FeatureLevel, raftfsm.MaxFeatureLevel),
	}
	if n.cfg.EpochsAbove != 0 {
		first.BeginAbove(n.cfg.EpochsAbove, n.wall.Now())
	}
	me := &raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: n.id, Name: n.name, Addrs: n.Addrs(), Version: nostore.Version(Version)}
	if first.Level < raftfsm.FilterFeatureLevel {
		me.Addrs.MQTT = "" // see member.Member.AnnounceLateAddress
	}
	if first.Level >= raftfsm.TrustFeatureLevel {
		first.HashKey, me.Keys = wire.HashKey(wire.NewID()), n.self.Keys()
	}
	return []*raftfsm.Command{first, me}, nil
}
