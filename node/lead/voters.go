package lead

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/history/nostore"
	"imroute/raftfsm"
	"imroute/raftfsm/store"
)

// caughtUp is how many entries a node may be behind the leader to be promoted. A busy cluster
// applies about as many between two renewals.
const caughtUp = 1000

// plan is one change that brings the Raft configuration closer to the table. The zero value is
// none.
type plan struct {
	what plannedChange
	node wire.NodeID
}

type plannedChange string

const (
	planAdd     plannedChange = "add" // as a non-voter
	planPromote plannedChange = "promote"
	planDemote  plannedChange = "demote"
	planRemove  plannedChange = "remove" // from the configuration
	planForget  plannedChange = "forget" // remove from the table
)

// planMembership compares the Raft configuration with the table and returns the next change. ready
// tells whether a node is up and has caught up, and lost whether it has been down for long. needed
// tells whether the other voters could decide nothing without it. All rules of membership stand here:
//
//   - Every member of the table is in the configuration, first as a non-voter. No other node is.
//   - A non-voter that is ready is promoted while there are fewer voters than the target. Two
//     voters are worse than one, because both must be there to agree on anything. So the second one
//     is promoted only when a third one is ready, too.
//   - A voter that is lost counts as none, so a non-voter that is ready takes its place. The lost
//     voter keeps its vote until the cluster survives more failures without that vote.
//   - Once the cluster has a store, a node without one is not promoted. If it votes already, a
//     non-voter with a store takes its place.
//   - A role that an operator asked for goes before the target. But a voter keeps its vote while it
//     is needed.
//   - A node that is to be removed first loses its vote. Then the others do not need it to agree on
//     its removal. It leaves the table once its incarnation has ended.
func planMembership(config []store.Member, nodes []raftfsm.Node, s raftfsm.Settings, ready, lost, needed func(wire.NodeID) bool) plan {
	target := int(s.Voters)
	inConfig := map[wire.NodeID]store.Member{}
	voters := 0
	var lostVoters []wire.NodeID
	for _, m := range config {
		inConfig[m.ID] = m
		if m.Voter {
			voters++
			if lost(m.ID) {
				lostVoters = append(lostVoters, m.ID)
			}
		}
	}
	inTable := map[wire.NodeID]bool{}
	up := 0 // voters
	for _, n := range nodes {
		inTable[n.ID] = true
		if inConfig[n.ID].Voter && n.State != raftfsm.Down {
			up++
		}
	}
	var candidates, unfit []wire.NodeID
	catchingUp := false // a non-voter that will soon be a candidate
	for _, n := range nodes {
		m, ok := inConfig[n.ID]
		switch {
		case n.Role == raftfsm.RoleRemoved && !m.Voter && n.State == raftfsm.Down:
			return plan{planForget, n.ID}
		case !ok:
			return plan{planAdd, n.ID}
		case (n.Role == raftfsm.RoleNonVoter || n.Role == raftfsm.RoleRemoved) && m.Voter && voters > 1 && !needed(n.ID):
			return plan{planDemote, n.ID}
		case n.Role == raftfsm.RoleVoter && !m.Voter && ready(n.ID):
			return plan{planPromote, n.ID}
		case n.Role == raftfsm.RoleAuto && nostore.Unfit(n, s):
			if m.Voter {
				unfit = append(unfit, n.ID)
			}
		case n.Role == raftfsm.RoleAuto && !m.Voter && ready(n.ID):
			candidates = append(candidates, n.ID)
		case n.Role == raftfsm.RoleAuto && !m.Voter && n.State == raftfsm.Up:
			catchingUp = true
		}
	}
	for _, m := range config {
		if !inTable[m.ID] {
			return plan{planRemove, m.ID}
		}
	}
	live := voters - len(lostVoters)
	if live < target && len(candidates) > 0 && (live%2 == 0 || len(candidates) >= 2) {
		return plan{planPromote, slices.Min(candidates)}
	}
	if majority(live) < majority(voters) {
		return plan{planDemote, slices.Min(lostVoters)}
	}
	switch {
	case len(unfit) == 0 || up < voters: // an exchange must not put the majority at risk
	case voters < target && catchingUp: // a new leader has yet to hear that it is ready
	case voters > target || voters%2 == 0 && len(unfit) < voters:
		if id := slices.Min(unfit); !needed(id) {
			return plan{planDemote, id}
		}
	case len(candidates) > 0:
		return plan{planPromote, slices.Min(candidates)}
	}
	return plan{}
}

// successor returns the voter to which a leader without a store hands over, or 0. With a database,
// only the leader writes.
func successor(self wire.NodeID, config []store.Member, nodes []raftfsm.Node, s raftfsm.Settings, ready func(wire.NodeID) bool) wire.NodeID {
	if !slices.ContainsFunc(nodes, func(n raftfsm.Node) bool { return n.ID == self && nostore.Unfit(n, s) }) {
		return 0
	}
	for _, n := range nodes {
		if !nostore.Is(n) && n.State == raftfsm.Up && slices.Contains(config, store.Member{ID: n.ID, Voter: true}) && ready(n.ID) {
			return n.ID
		}
	}
	return 0
}

func majority(voters int) int { return voters/2 + 1 }

// keepVoters makes one change at a time. The first leader of a cluster also founds the table.
func (l *Leader) keepVoters(ctx context.Context, t *tenure) error {
	table := l.cfg.Table
	_, member := table.Node(l.cfg.Self)
	if table.ClusterID() == 0 || !member && !l.cfg.Leaving() && !table.Removed(l.cfg.Self) {
		return l.found(ctx) // repeated after a stop in the middle of the founding
	}
	config, _, err := l.cfg.Store.Members()
	if err != nil {
		return err
	}
	lost := t.lost(clock.Now(), table.Nodes(), lostAfter*l.cfg.Lease)
	needed := func(id wire.NodeID) bool { return l.cfg.Needed != nil && l.cfg.Needed(ctx, id) }
	p := planMembership(config, table.Nodes(), table.Settings(), l.ready, lost, needed)
	if p == (plan{}) {
		if to := successor(l.cfg.Self, config, table.Nodes(), table.Settings(), l.ready); to != 0 {
			return l.cfg.Store.TransferLeadership(ctx, to)
		}
		return nil
	}
	if p.what == planDemote && p.node == l.cfg.Self { // the next leader demotes this one
		return l.cfg.Store.TransferLeadership(ctx, 0)
	}
	if err := l.change(ctx, p); err != nil {
		return fmt.Errorf("%s %s: %w", p.what, l.cfg.Table.NameOf(p.node), err)
	}
	l.log.Info("membership changed", "change", string(p.what), "peer", p.node)
	return nil
}

// lostAfter is how many leases after its end a voter counts as lost. A restart is over by then.
const lostAfter = 8

// lost returns a function that tells whether a node has been down for the given time. A new leader
// counts that time anew.
func (t *tenure) lost(now time.Duration, nodes []raftfsm.Node, after time.Duration) func(wire.NodeID) bool {
	since := map[wire.NodeID]time.Duration{}
	for _, n := range nodes {
		if n.State != raftfsm.Down {
			continue
		}
		since[n.ID] = now
		if was, ok := t.down[n.ID]; ok {
			since[n.ID] = was
		}
	}
	t.down = since
	return func(id wire.NodeID) bool {
		was, down := since[id]
		return down && now-was >= after
	}
}

// ready tells whether a node is up and has caught up.
func (l *Leader) ready(id wire.NodeID) bool {
	v, heard := l.heard(id)
	node, member := l.cfg.Table.Node(id)
	return heard && member && node.State != raftfsm.Down && clock.Now()-v.at < l.cfg.Lease &&
		v.Applied+caughtUp >= l.cfg.Table.Applied()
}

func (l *Leader) change(ctx context.Context, p plan) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	switch p.what {
	case planAdd:
		return l.cfg.Store.AddNonvoter(ctx, p.node)
	case planPromote:
		return l.cfg.Store.Promote(ctx, p.node)
	case planDemote:
		return l.cfg.Store.Demote(ctx, p.node)
	case planRemove:
		return l.cfg.Store.Remove(ctx, p.node)
	}
	r, err := l.apply(ctx, &raftfsm.Command{Kind: raftfsm.KindNodeRemove, Node: p.node, By: l.cfg.Self})
	return cmp.Or(err, r.Err())
}

// found writes the first entries of a cluster. It is repeated until all are applied.
func (l *Leader) found(ctx context.Context) error {
	commands, err := l.cfg.Founding()
	if err != nil {
		return err
	}
	for _, cmd := range commands {
		r, err := l.apply(ctx, cmd)
		if err = cmp.Or(err, r.Err()); err != nil {
			return fmt.Errorf("founding the cluster: %w", err)
		}
	}
	return nil
}
