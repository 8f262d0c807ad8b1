package leader

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/nostore"
	"imroute/raftfsm"
)

// A supervisor gives a voter under a minute to stop, and a copy of the store can take hours. So some non-voters, the
// spares, get their copies in advance. With MinVoters of them, enough copies remain whichever MinVoters nodes stop
// at once. Each zone with a voter has one too, so that a vote can stay in its zone.
//
// A spare stays one for as long as it is a member, because it would gain nothing by deleting a complete copy.

// MayBeSpare tells whether a node could take over a vote and a copy of the store.
func MayBeSpare(n raftfsm.Node) bool {
	return n.Role == raftfsm.RoleAuto && !n.Stopping && !nostore.Is(n)
}

// SparesDue returns the non-voters that are up and of which one should become a spare next, or nothing. nodes are the
// members that count.
func SparesDue(nodes []raftfsm.Node, voters []wire.NodeID, s raftfsm.Settings, level uint32) []raftfsm.Node {
	if len(s.History) == 0 || len(voters) < MinVoters || level < raftfsm.SpareFeatureLevel {
		return nil
	}
	var voting, spares, due []raftfsm.Node
	for _, n := range nodes {
		switch {
		case slices.Contains(voters, n.ID):
			voting = append(voting, n)
		case !MayBeSpare(n):
		case n.Spare:
			spares = append(spares, n)
		case n.State == raftfsm.Up:
			due = append(due, n)
		}
	}
	uncovered := slices.DeleteFunc(slices.Clone(due), func(n raftfsm.Node) bool {
		return sharingZone(n, voting) == 0 || sharingZone(n, spares) > 0
	})
	if len(uncovered) > 0 || len(spares) >= MinVoters {
		return uncovered
	}
	return due
}

// addSpare replaces a spare that is down only once it is lost. Otherwise a rolling restart would give every node a copy.
func (t *tally) addSpare() plan {
	var voters []wire.NodeID
	for _, n := range t.voters {
		voters = append(voters, n.ID)
	}
	present := slices.DeleteFunc(slices.Clone(t.nodes), func(n raftfsm.Node) bool {
		return !t.votes(n.ID) && n.Spare && (n.State == raftfsm.Down && t.age(n) >= t.lostAfter || t.inCrashLoop(n))
	})
	due := slices.DeleteFunc(SparesDue(present, voters, t.settings, t.level), t.inCrashLoop)
	if len(due) == 0 {
		return plan{}
	}
	return plan{planSpare, t.bestPrepared(due)[0].ID} // a former voter has a copy already
}

// bestPrepared returns those of the nodes whose copies are complete, or else those whose copies are under way, or else all.
func (t *tally) bestPrepared(nodes []raftfsm.Node) []raftfsm.Node {
	if len(nodes) == 1 || len(t.settings.History) == 0 { // known without asking
		return nodes
	}
	for _, unprepared := range []func(raftfsm.Node) bool{
		func(n raftfsm.Node) bool { return !slices.Contains(t.copied(), n.ID) },
		func(n raftfsm.Node) bool { return !n.Spare },
	} {
		if prepared := slices.DeleteFunc(slices.Clone(nodes), unprepared); len(prepared) > 0 {
			return prepared
		}
	}
	return nodes
}

// sparesFirst orders candidates so that a spare wins among those of one zone.
func sparesFirst(nodes []raftfsm.Node) []raftfsm.Node {
	spares := slices.DeleteFunc(slices.Clone(nodes), func(n raftfsm.Node) bool { return !n.Spare })
	return append(spares, slices.DeleteFunc(slices.Clone(nodes), func(n raftfsm.Node) bool { return n.Spare })...)
}
