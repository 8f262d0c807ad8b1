package leader

import (
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/nostore"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// MinVoters is the number of sound voters below which the leader takes no vote away unless an operator asks for it.
const MinVoters = 3

// plan is one change that brings the Raft configuration closer to the table. The zero value is
// none.
type plan struct {
	what plannedChange
	node wire.NodeID
}

type plannedChange string

const (
	planAdd      plannedChange = "add" // as a non-voter
	planPromote  plannedChange = "promote"
	planDemote   plannedChange = "demote"
	planRemove   plannedChange = "remove"    // from the configuration
	planForget   plannedChange = "forget"    // remove from the table, as an operator asked
	planExpel    plannedChange = "expel"     // remove from the table, after Settings.RemoveAfter
	planSpare    plannedChange = "spare"     // let it keep a spare copy of the store
	planHandOver plannedChange = "hand over" // the leadership; node 0: to any voter
)

// membership is what a plan is made from.
type membership struct {
	self      wire.NodeID // the leader
	config    []raftgroup.Member
	nodes     []raftfsm.Node
	settings  raftfsm.Settings
	level     uint32        // the agreed feature level
	lostAfter time.Duration // a voter that has been down for so long counts as lost

	ready func(wire.NodeID) bool           // the node is up and has caught up
	age   func(raftfsm.Node) time.Duration // for how long the node has been up, or down
	// restarts counts how often the node has come up again since it last stayed up for lostAfter.
	restarts func(raftfsm.Node) int

	// These ask other nodes: see the fields of Config with their names.
	needed    func(wire.NodeID) bool
	removable func(wire.NodeID) bool
	sound     func() []wire.NodeID
	copied    func() []wire.NodeID
}

// planMembership compares the Raft configuration with the table and returns the next change. The rules of
// membership apply in this order:
//
//  1. followTable: the configuration has the table's members, with the roles that operators asked for.
//  2. fill: non-voters take the places of missing voters.
//  3. release: lost, stopping and crash-looping voters lose their votes.
//  4. exchange: votes move to better nodes, and surplus votes go.
//  5. expel: nodes that have been down for too long are removed.
//  6. addSpare, in spares.go: some non-voters get copies of the store, so that they can take a vote at once.
//
// A promotion always comes before the demotion that it makes up for.
func planMembership(m *membership) plan {
	p := m.followTable()
	if p == (plan{}) {
		p = m.count().plan()
	}
	if to := m.successor(); p == (plan{planDemote, m.self}) || p == (plan{}) && to != 0 {
		return plan{planHandOver, to} // the next leader demotes this one
	}
	return p
}

// row returns the zero value for a node that is not in the table.
func (m *membership) row(id wire.NodeID) raftfsm.Node {
	if i := slices.IndexFunc(m.nodes, func(n raftfsm.Node) bool { return n.ID == id }); i >= 0 {
		return m.nodes[i]
	}
	return raftfsm.Node{}
}

func (m *membership) votes(id wire.NodeID) bool {
	return slices.Contains(m.config, raftgroup.Member{ID: id, Voter: true})
}

// successor returns the voter to which a leader hands over that stops or has no store, or 0. With a database,
// only the leader writes.
func (m *membership) successor() wire.NodeID {
	if self := m.row(m.self); !self.Stopping && !nostore.Unfit(self, m.settings) {
		return 0
	}
	for _, n := range m.nodes {
		if m.votes(n.ID) && n.State == raftfsm.Up && !nostore.Unfit(n, m.settings) && m.ready(n.ID) {
			return n.ID
		}
	}
	return 0
}

// followTable has these rules:
//
//   - Every member of the table is in the configuration, first as a non-voter. No other node is.
//   - A role that an operator asked for goes before the target and the zones. But a voter keeps its vote
//     while it is needed.
//   - A node that is to be removed first loses its vote. Then the others do not need it to agree on
//     its removal. It leaves the table once its incarnation has ended.
func (m *membership) followTable() plan {
	voters := 0
	for _, c := range m.config {
		if c.Voter {
			voters++
		}
	}
	for _, n := range m.nodes {
		switch votes := m.votes(n.ID); {
		case n.Role == raftfsm.RoleRemoved && !votes && n.State == raftfsm.Down:
			return plan{planForget, n.ID}
		case !votes && !slices.Contains(m.config, raftgroup.Member{ID: n.ID}):
			return plan{planAdd, n.ID}
		case (n.Role == raftfsm.RoleNonVoter || n.Role == raftfsm.RoleRemoved) && votes && voters > 1 && !m.needed(n.ID):
			return plan{planDemote, n.ID}
		case n.Role == raftfsm.RoleVoter && !votes && !n.Stopping && m.ready(n.ID):
			return plan{planPromote, n.ID}
		}
	}
	for _, c := range m.config {
		if m.row(c.ID).ID == 0 {
			return plan{planRemove, c.ID}
		}
	}
	return plan{}
}

// tally sorts the nodes by their part in a plan. Each list is ordered by id.
type tally struct {
	*membership
	target int

	voters   []raftfsm.Node
	staying  []raftfsm.Node // voters that are in none of the next three lists
	lost     []raftfsm.Node // voters
	absent   []raftfsm.Node // voters that are in a crash loop, or down and not yet lost while another one stops
	stopping []raftfsm.Node // voters
	allUp    bool           // no voter is down

	candidates []raftfsm.Node // non-voters that may be promoted now
	catchingUp bool           // a non-voter will soon be a candidate
}

// count does not wait for a voter that is down while another one stops, because that one has only seconds left.
// For the same reason, it then uses a node in a crash loop like any other.
func (m *membership) count() *tally {
	t := &tally{membership: m, target: int(m.settings.Voters), allUp: true}
	hurry := slices.ContainsFunc(m.nodes, func(n raftfsm.Node) bool { return n.Stopping && m.votes(n.ID) })
	for _, n := range slices.SortedFunc(slices.Values(m.nodes), byID) {
		if !m.votes(n.ID) {
			eligible := n.Role == raftfsm.RoleAuto && !n.Stopping && !nostore.Unfit(n, m.settings)
			if eligible && m.ready(n.ID) {
				t.candidates = append(t.candidates, n)
			} else if eligible && n.State == raftfsm.Up {
				t.catchingUp = true
			}
			continue
		}
		t.voters = append(t.voters, n)
		t.allUp = t.allUp && n.State != raftfsm.Down
		switch {
		case n.Stopping:
			t.stopping = append(t.stopping, n)
		case n.State == raftfsm.Down && m.age(n) >= m.lostAfter:
			t.lost = append(t.lost, n)
		case n.State == raftfsm.Down && hurry:
			t.absent = append(t.absent, n)
		default:
			t.staying = append(t.staying, n)
		}
	}
	if !hurry {
		t.setCrashLoopsAside()
	}
	return t
}

// crashLoop is the number of restarts after which a node should not vote, if it never stayed up for lostAfter in between.
const crashLoop = 3

func (m *membership) inCrashLoop(n raftfsm.Node) bool {
	return n.Role == raftfsm.RoleAuto && m.restarts(n) >= crashLoop
}

// setCrashLoopsAside treats such a voter as absent even while it is up. Unlike a lost one, it thus loses its vote only
// while MinVoters others are sound.
func (t *tally) setCrashLoopsAside() {
	for _, n := range t.staying {
		if t.inCrashLoop(n) {
			t.absent = append(t.absent, n)
		}
	}
	t.staying = slices.DeleteFunc(t.staying, t.inCrashLoop)
	t.candidates = slices.DeleteFunc(t.candidates, t.inCrashLoop)
}

func (t *tally) plan() plan {
	for _, rule := range []func() plan{t.fill, t.release, t.exchange, t.expel, t.addSpare} {
		if p := rule(); p != (plan{}) {
			return p
		}
	}
	return plan{}
}

// fill promotes a candidate from the zone with the fewest voters, while fewer voters stay than the target. A copy of
// the store goes before the zone, because the vote is needed now, and exchange can move it later.
//
// An even number of voters survives no more failures than one less. So a candidate that would make the number even
// waits for another one, unless a stopping voter could not leave without it. Stopping voters that cannot leave in any
// case get no successors.
func (t *tally) fill() plan {
	have := len(t.staying)
	awaited := len(t.stopping) > 0 && have < MinVoters
	if t.target < MinVoters || len(t.voters)+len(t.candidates) <= MinVoters {
		have, awaited = have+len(t.stopping), false
	}
	if have < t.target && len(t.candidates) > 0 && (have%2 == 0 || len(t.candidates) >= 2 || awaited) {
		return plan{planPromote, inEmptiestZone(t.bestPrepared(t.candidates), t.staying).ID}
	}
	return plan{}
}

// release demotes a lost voter once the cluster survives more failures without that vote. An absent or stopping
// one must also be spared. Stopping voters thus take turns, and the last MinVoters keep their votes.
func (t *tally) release() plan {
	if majority(len(t.voters)-len(t.lost)) < majority(len(t.voters)) {
		return plan{planDemote, t.lost[0].ID}
	}
	going := t.leaderLast(t.stopping)
	if majority(len(t.voters)-len(t.lost)-len(t.absent)) < majority(len(t.voters)) {
		going = slices.Concat(t.absent, going)
	}
	for _, n := range going {
		if t.spares(n.ID, MinVoters) {
			return plan{planDemote, n.ID}
		}
	}
	return plan{}
}

// spares tells whether a voter is not needed, and so many others are sound.
func (t *tally) spares(id wire.NodeID, others int) bool {
	if len(t.voters) <= others { // known without asking
		return false
	}
	sound := slices.DeleteFunc(slices.Clone(t.sound()), func(other wire.NodeID) bool { return other == id })
	return len(sound) >= others && !t.needed(id)
}

// leaderLast orders nodes that may lose their votes. The leader would first have to hand over.
func (t *tally) leaderLast(nodes []raftfsm.Node) []raftfsm.Node {
	if i := slices.IndexFunc(nodes, func(n raftfsm.Node) bool { return n.ID == t.self }); i >= 0 {
		return slices.Concat(nodes[:i], nodes[i+1:], nodes[i:i+1])
	}
	return nodes
}

// exchange improves the voters while all of them are up, so that it puts no majority at risk. Roles that operators
// asked for stay as they are. It keeps no state: a promotion makes the number of voters even or too high, and that
// causes the demotion.
func (t *tally) exchange() plan {
	if !t.allUp || len(t.stopping) > 0 || len(t.voters) < t.target && t.catchingUp { // a new leader has yet to hear that it is ready
		return plan{}
	}
	var fixed, movable, unfit []raftfsm.Node
	for _, n := range t.voters {
		switch {
		case n.Role != raftfsm.RoleAuto:
			fixed = append(fixed, n)
		case nostore.Unfit(n, t.settings):
			unfit = append(unfit, n)
		default:
			movable = append(movable, n)
		}
	}
	if len(unfit) > 0 {
		return t.replaceUnfit(unfit)
	}
	t.candidates = sparesFirst(t.candidates)
	if len(movable) == 0 || t.level < raftfsm.MembershipFeatureLevel {
		return plan{}
	}
	if t.settings.KeepsSurplus {
		t.target = max(t.target, len(movable))
	}
	return t.spread(fixed, movable)
}

// replaceUnfit gives the votes of nodes without a store to nodes with one.
func (t *tally) replaceUnfit(unfit []raftfsm.Node) plan {
	switch voters := len(t.voters); {
	case voters > t.target || voters%2 == 0 && len(unfit) < voters:
		if !t.needed(unfit[0].ID) {
			return plan{planDemote, unfit[0].ID}
		}
	case len(t.candidates) > 0:
		return plan{planPromote, inEmptiestZone(t.candidates, t.voters).ID}
	}
	return plan{}
}

// spread takes a surplus vote from the fullest zone, or else begins to move a vote from there. Each move copies
// the store, so it must lower the number of voters in the fullest zone, and all voters must be sound before each
// step. A node that has been away gets a vote in this way only once it has stayed for lostAfter.
func (t *tally) spread(fixed, movable []raftfsm.Node) plan {
	allSound := func() bool { return len(t.sound()) >= len(t.voters) }
	voters := len(t.voters)
	zoned := slices.ContainsFunc(t.nodes, func(n raftfsm.Node) bool { return n.Zone != "" })
	if len(movable) > t.target || zoned && voters%2 == 0 && voters > MinVoters {
		if id := inFullestZone(t.leaderLast(movable), t.voters).ID; allSound() && !t.needed(id) {
			return plan{planDemote, id}
		}
		return plan{}
	}
	settled := slices.DeleteFunc(slices.Clone(t.candidates), func(n raftfsm.Node) bool {
		return n.Incarnation > 1 && t.age(n) < t.lostAfter
	})
	if best := bestSpread(fixed, slices.Concat(movable, settled), voters); fullestZone(best) < fullestZone(t.voters) && allSound() {
		return plan{planPromote, inEmptiestZone(settled, t.voters).ID}
	}
	return plan{}
}

// expel removes a node that has been down for Settings.RemoveAfter. A voter first loses its vote.
func (t *tally) expel() plan {
	for _, n := range t.nodes {
		switch after := t.settings.RemoveAfter; {
		case after == 0 || n.State != raftfsm.Down || t.age(n) < after:
		case t.votes(n.ID):
			if t.spares(n.ID, MinVoters) {
				return plan{planDemote, n.ID}
			}
		case t.removable(n.ID):
			return plan{planExpel, n.ID}
		}
	}
	return plan{}
}

func majority(voters int) int { return voters/2 + 1 }
