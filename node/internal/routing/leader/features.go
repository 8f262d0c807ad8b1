package leader

import (
	"context"
	"fmt"
	"strings"

	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// Levels compares the feature levels that the nodes know. The agreed level decides which commands
// may be written into the log, so a cluster works while its nodes are upgraded one by one.
//
// Every renewal names the level of its node. An operator raises the agreed level to one that all
// nodes know.
type Levels struct {
	Possible uint32   // known to every node that is up; 0: unknown
	Silent   []string // nodes that are up and have not named their level in this incarnation
	HeldBack []string // nodes that know no more than Possible, while others do
}

// CompareLevels calls knows for every node that is up. A node that is down does not count. If such
// a node returns with too low a level, it reports that and stops.
func CompareLevels(nodes []raftfsm.Node, knows func(raftfsm.Node) (uint32, bool)) (l Levels) {
	highest := uint32(0)
	known := map[string]uint32{}
	for _, node := range nodes {
		if node.State == raftfsm.Down {
			continue
		}
		level, ok := knows(node)
		if !ok {
			l.Silent = append(l.Silent, node.Name)
			continue
		}
		level = max(level, raftfsm.BaseFeatureLevel)
		known[node.Name] = level
		highest = max(highest, level)
		if l.Possible == 0 || level < l.Possible {
			l.Possible = level
		}
	}
	for _, node := range nodes {
		if level, ok := known[node.Name]; ok && level == l.Possible && level < highest {
			l.HeldBack = append(l.HeldBack, node.Name)
		}
	}
	if len(l.Silent) > 0 {
		l.Possible = 0
	}
	return l
}

// mayRaise checks a level that an operator or a starting node asked for, before the proposal.
func (l *Leader) mayRaise(level uint32) error {
	var older []string
	levels := CompareLevels(l.cfg.Table.Nodes(), func(node raftfsm.Node) (uint32, bool) {
		v, ok := l.heard(node.ID)
		ok = ok && v.Incarnation == node.Incarnation
		if ok && v.Features < level {
			older = append(older, node.Name)
		}
		return v.Features, ok
	})
	switch {
	case len(levels.Silent) > 0:
		return fmt.Errorf("the feature level of %s is not known yet: try again in a moment", strings.Join(levels.Silent, ", "))
	case levels.Possible != 0 && level > levels.Possible: // with 0, no node is up
		return fmt.Errorf("feature level %d is too high for %s: upgrade that first", level, strings.Join(older, ", "))
	}
	return nil
}

// Yield hands the leadership to a voter that serves, which is one that has renewed its lease just now. A node
// calls it while it waits for its feature level, because the leader also writes the stored messages to PostgreSQL.
// If no voter serves, as after a restart of all nodes, this one goes on leading.
func (l *Leader) Yield(ctx context.Context) {
	if _, leads := l.Term(); !leads {
		return
	}
	for _, node := range l.cfg.Table.Nodes() {
		v, ok := l.heard(node.ID)
		if !ok || node.State != raftfsm.Up || clock.Now()-v.at > l.cfg.Lease/2 {
			continue
		}
		try, cancel := context.WithTimeout(ctx, l.cfg.Lease)
		err := l.cfg.Store.TransferLeadership(try, node.ID)
		cancel()
		if err == nil { // otherwise that node is no voter or cannot be reached, and the caller tries again
			l.log.Info("this node does not serve yet, so another one leads", "peer", node.Name)
			return
		}
	}
}
