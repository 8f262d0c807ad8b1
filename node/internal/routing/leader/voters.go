package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// As nodes join, fail and leave, the leader adjusts which of them vote. planMembership decides on the next change. This
// file collects the facts for that decision, and carries out the resulting plan.

// caughtUp is how many entries a node may be behind the leader to be promoted. A busy cluster
// applies about as many between two renewals.
const caughtUp = 1000

// lostAfter is how many leases after its end a voter counts as lost. A restart is over by then.
const lostAfter = 8

// CheckRemoveAfter returns an error unless d can be raftfsm.Settings.RemoveAfter in a cluster with this lease.
func CheckRemoveAfter(d, lease time.Duration) error {
	if least := lostAfter * lease; d != 0 && d < least {
		return fmt.Errorf("%v is shorter than the %v after which a node counts as lost, so a restart could remove it: "+
			"want at least that, or 0 for never", d, least)
	}
	return nil
}

// keepVoters makes one change at a time. The first leader of a cluster also founds the table.
func (l *Leader) keepVoters(ctx context.Context, t *tenure) error {
	table := l.cfg.Table
	_, member := table.Node(l.cfg.Self)
	if table.ClusterID() == 0 || !member && !l.cfg.Cluster.Leaving() && !table.Removed(l.cfg.Self) {
		return l.found(ctx) // repeated after a stop in the middle of the founding
	}
	m, err := l.membership(ctx, t)
	if err != nil {
		return err
	}
	p := planMembership(m)
	if p.what == planHandOver {
		return l.cfg.Store.TransferLeadership(ctx, p.node)
	}
	if p == (plan{}) {
		return nil
	}
	name := table.NameOf(p.node)
	if err := l.change(ctx, p, m.row(p.node)); err != nil {
		return fmt.Errorf("%s %s: %w", p.what, name, err)
	}
	l.log.Info("membership changed", "change", string(p.what), "peer", p.node)
	if p.what == planExpel {
		reason := "down for " + m.settings.RemoveAfter.String()
		l.cfg.Audit.Info("audit", "action", "node.remove", "result", "ok", slog.Group("about", "name", name, "id", p.node, "reason", reason))
	}
	return nil
}

// membership returns the facts of this moment. Its functions ask other nodes only when they are called.
func (l *Leader) membership(ctx context.Context, t *tenure) (*membership, error) {
	config, _, err := l.cfg.Store.Members()
	if err != nil {
		return nil, err
	}
	table := l.cfg.Table
	nodes := table.Nodes()
	age := t.ages(l.awake.read(clock.Now()), nodes)
	r := l.cfg.Cluster
	return &membership{
		self: l.cfg.Self, config: config, nodes: nodes, settings: table.Settings(), level: table.FeatureLevel(),
		lostAfter: lostAfter * l.cfg.Lease,
		ready:     l.ready,
		age:       age,
		restarts:  t.restarts(nodes, age, lostAfter*l.cfg.Lease),
		needed:    func(id wire.NodeID) bool { return r.NeededAsVoter(ctx, id) },
		removable: func(id wire.NodeID) bool { return r.Removable(ctx, id) },
		sound:     sync.OnceValue(func() []wire.NodeID { return r.SoundVoters(ctx) }),
		copied:    sync.OnceValue(func() []wire.NodeID { return r.SoundSpares(ctx) }),
	}, nil
}

// phase is the time in which a node is up in one incarnation, or down after it.
type phase struct {
	node        wire.NodeID
	incarnation wire.Incarnation
	down        bool
}

func phaseOf(n raftfsm.Node) phase { return phase{n.ID, n.Incarnation, n.State == raftfsm.Down} }

// ages returns a function that tells for how long one of the nodes has been up, or down. A new leader counts
// that time anew.
func (t *tenure) ages(now time.Duration, nodes []raftfsm.Node) func(raftfsm.Node) time.Duration {
	since := map[phase]time.Duration{}
	for _, n := range nodes {
		began, known := t.since[phaseOf(n)]
		if !known {
			began = now
		}
		since[phaseOf(n)] = began
	}
	t.since = since
	return func(n raftfsm.Node) time.Duration { return now - since[phaseOf(n)] }
}

// restarts returns a function that tells how often one of the nodes has come up again since it last stayed up for
// steadyAfter. A new leader counts them anew.
func (t *tenure) restarts(nodes []raftfsm.Node, age func(raftfsm.Node) time.Duration, steadyAfter time.Duration) func(raftfsm.Node) int {
	steady := map[wire.NodeID]wire.Incarnation{}
	for _, n := range nodes {
		last, known := t.steady[n.ID]
		if !known || last == 0 || n.State != raftfsm.Down && age(n) >= steadyAfter { // 0: it had only joined
			last = n.Incarnation
		}
		steady[n.ID] = last
	}
	t.steady = steady
	return func(n raftfsm.Node) int { return int(n.Incarnation - steady[n.ID]) }
}

// ready tells whether a node is up and has caught up.
func (l *Leader) ready(id wire.NodeID) bool {
	v, heard := l.heard(id)
	node, member := l.cfg.Table.Node(id)
	return heard && member && node.State != raftfsm.Down && clock.Now()-v.at < l.cfg.Lease &&
		v.Applied+caughtUp >= l.cfg.Table.Applied()
}

// change carries a plan out. row is what the plan has known of its node.
func (l *Leader) change(ctx context.Context, p plan, row raftfsm.Node) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	switch p.what {
	case planAdd:
		return l.cfg.Store.AddNonvoter(ctx, p.node)
	case planPromote:
		return l.Promote(ctx, p.node)
	case planDemote:
		return l.shrink(ctx, p.node, l.cfg.Store.Demote)
	case planRemove:
		return l.shrink(ctx, p.node, l.cfg.Store.Remove)
	}
	cmd := &raftfsm.Command{Kind: raftfsm.KindNodeRemove, Node: p.node, By: l.cfg.Self}
	switch p.what {
	case planExpel:
		cmd.Automatic, cmd.Incarnation = true, row.Incarnation
	case planSpare:
		cmd = &raftfsm.Command{Kind: raftfsm.KindNodeSpare, Node: p.node}
	}
	r, err := l.apply(ctx, cmd)
	return cmp.Or(err, r.Err())
}

// shrink takes a node's vote or its place in the configuration, by calling change.
func (l *Leader) shrink(ctx context.Context, id wire.NodeID, change func(context.Context, wire.NodeID) error) error {
	if err := l.confirm.ConfirmWithout(ctx, l.cfg.Store.Term(), id); err != nil {
		return err
	}
	return change(ctx, id)
}

// Promote gives a node a vote if it answers now. A dead node counts as up until its lease ends, and its vote could cost
// the majority for good. A live one never does.
//
// Promote and checkLeaver exclude each other. A stopping node removes itself once it has no vote, and a plan from
// before its stop could give it one at that moment. The voters would then wait for a process that has ended.
func (l *Leader) Promote(ctx context.Context, id wire.NodeID) error {
	term := l.cfg.Store.Term()
	if l.confirm.ConfirmBy(ctx, term, []wire.NodeID{id}) != nil {
		return fmt.Errorf("it has not confirmed term %d", term)
	}
	if err := l.lockPromotions(ctx); err != nil {
		return err
	}
	defer l.unlockPromotions()
	if row, member := l.cfg.Table.Node(id); !member || row.Stopping {
		return errors.New("it has started to leave")
	}
	return l.cfg.Store.Promote(ctx, id)
}

// checkLeaver returns an error unless a stopping node may remove itself. It waits for a promotion that is under way.
func (l *Leader) checkLeaver(ctx context.Context, id wire.NodeID) error {
	if err := l.lockPromotions(ctx); err != nil {
		return err
	}
	defer l.unlockPromotions()
	voters, err := l.cfg.Store.Voters()
	if slices.Contains(voters, id) {
		return errors.New("the node still votes")
	}
	return err
}

// lockPromotions is no mutex, because its holder waits for the network.
func (l *Leader) lockPromotions(ctx context.Context) error {
	select {
	case l.promoting <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (l *Leader) unlockPromotions() { <-l.promoting }

// found writes the first entries of a cluster. It is repeated until all are applied.
func (l *Leader) found(ctx context.Context) error {
	commands, err := l.cfg.Founding()
	if err != nil {
		return err
	}
	for _, cmd := range commands {
		r, err := l.apply(ctx, cmd)
		if err = cmp.Or(err, r.Err()); err != nil {
			return fmt.Errorf("bootstrapping the cluster: %w", err)
		}
	}
	return nil
}
