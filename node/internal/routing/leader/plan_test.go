package leader

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// parseCluster reads one word for each node, whose ids count from 1. The letter is the zone, or x for none, and a
// capital letter votes. Further characters say more:
//
//	!  it has the role of a voter     -  it is down, and lost       ~  it has only just gone down, or come back
//	>  it is stopping                 ?  its copy is not sound      *  it leads
//	+  it is a spare                  =  its copy is complete       %  it is in a crash loop
func parseCluster(text string, s raftfsm.Settings) *membership {
	var config []raftgroup.Member
	var nodes []raftfsm.Node
	words := strings.Fields(text)
	has := func(id wire.NodeID, mark string) bool { return strings.Contains(words[id-1], mark) }
	for i, word := range words {
		n := raftfsm.Node{ID: wire.NodeID(i + 1), Incarnation: 2, State: raftfsm.Up, Zone: strings.Trim(strings.ToLower(word[:1]), "x")}
		n.Spare = has(n.ID, "+")
		if has(n.ID, "!") {
			n.Role = raftfsm.RoleVoter
		}
		if has(n.ID, "-") {
			n.State = raftfsm.Down
		}
		if has(n.ID, ">") {
			n.State, n.Stopping = raftfsm.Draining, true
		}
		config, nodes = append(config, raftgroup.Member{ID: n.ID, Voter: word[0] < 'a'}), append(nodes, n)
	}
	m := factsOf(config, nodes, s)
	m.self = wire.NodeID(slices.IndexFunc(words, func(w string) bool { return strings.Contains(w, "*") }) + 1)
	m.age = func(n raftfsm.Node) time.Duration {
		if has(n.ID, "~") {
			return m.lostAfter - 1
		}
		return m.lostAfter
	}
	m.restarts = func(n raftfsm.Node) int {
		if has(n.ID, "%") {
			return crashLoop
		}
		return crashLoop - 1
	}
	m.copied = func() (copied []wire.NodeID) {
		for _, n := range nodes {
			if has(n.ID, "=") {
				copied = append(copied, n.ID)
			}
		}
		return copied
	}
	up := m.sound
	m.sound = func() []wire.NodeID {
		return slices.DeleteFunc(up(), func(id wire.NodeID) bool { return has(id, "?") })
	}
	return m
}

// carryOut applies a plan to the facts.
func (m *membership) carryOut(p plan) {
	i := slices.IndexFunc(m.config, func(c raftgroup.Member) bool { return c.ID == p.node })
	switch p.what {
	case planPromote, planDemote:
		m.config[i].Voter = p.what == planPromote
	case planAdd:
		m.config = append(m.config, raftgroup.Member{ID: p.node})
	case planRemove:
		m.config = slices.Delete(m.config, i, i+1)
	case planForget, planExpel:
		m.nodes = slices.DeleteFunc(m.nodes, func(n raftfsm.Node) bool { return n.ID == p.node })
	case planSpare:
		m.nodes[slices.IndexFunc(m.nodes, func(n raftfsm.Node) bool { return n.ID == p.node })].Spare = true
	case planHandOver:
		m.self = p.node
	}
}

// TestPlansInOrder follows the plans to their end.
func TestPlansInOrder(t *testing.T) {
	three, five := raftfsm.Settings{Voters: 3}, raftfsm.Settings{Voters: 5}
	removing := raftfsm.Settings{Voters: 5, RemoveAfter: time.Minute}
	storing := raftfsm.Settings{Voters: 3, History: []wire.NodeID{1}}
	for _, c := range []struct {
		name, cluster string
		settings      raftfsm.Settings
		want          string
	}{
		{"new voters come from the emptiest zones", "A a a b c", three, "promote 4, promote 5"},
		{"a vote moves from the fullest zone, promotion first", "A B C A A b c", five, "promote 6, demote 1"},
		{"the leader keeps its vote if another can go", "A* A B c", three, "promote 4, demote 2"},
		{"several votes move", "A A A A A b b c c", five, "promote 6, demote 1, promote 8, demote 2, promote 7, demote 3"},
		{"no move unless the fullest zone gets fewer", "A A B B C d c", five, ""},
		{"no move while a voter is down", "A A B-~ c", three, ""},
		{"no move while a voter is not sound", "A A B? c", three, ""},
		{"the old voter waits for the new one's copy", "A A B c?", three, "promote 4"},
		{"a zone that has just returned waits", "A A B c~", three, ""},
		{"the others take over the votes of a lost zone", "A- B C b", three, "promote 4, demote 1"},
		{"an operator's voters stay", "A! A! B c", three, ""},
		{"and another one moves", "A! A B c", three, "promote 4, demote 2"},
		{"three voters in three zones survive more than four", "A A B C", five, "demote 1"},
		{"without zones, four voters stay", "X X X X", five, ""},
		{"nodes without a zone are zones of their own", "A A X x", three, "promote 4, demote 1"},

		{"a lower target takes effect", "X X X X X", three, "demote 1, demote 2"},
		{"down to one", "X* X X", raftfsm.Settings{Voters: 1}, "demote 2, demote 3"},
		{"a target from before the upgrade takes no vote away", "X X X X X", raftfsm.Settings{Voters: 3, KeepsSurplus: true}, ""},
		{"but votes still move between zones", "A A B c", raftfsm.Settings{Voters: 3, KeepsSurplus: true}, "promote 4, demote 1"},
		{"an operator's voter comes on top", "X X X X!", three, ""},

		{"a stopping voter has a successor first", "X> X X x", three, "promote 4, demote 1"},
		{"whose copy must be sound", "X> X X x?", three, "promote 4"},
		{"three voters keep their votes", "X> X> X>", five, ""},
		{"stopping voters take turns, down to three", "X> X> X> X> X>", five, "demote 1, demote 2"},
		{"one successor for two is better than none", "X> X> X x", five, "promote 4, demote 1"},
		{"a stopping node is not promoted", "X> X X x> x>!", five, ""},
		{"an operator's voter may leave too", "X>! X X x", three, "promote 4, demote 1"},
		{"a voter that is down goes before one that stops", "X> X X X-~", five, "demote 4"},
		{"but not below three", "A-~ B-~ C>*", five, ""},
		{"nor in favour of voters that are not sound", "A-~ B-~ C? A> B?", five, ""},
		{"the voter of two nodes gets no successor", "X> x", five, ""},
		{"nor does the voter of a target of one", "X> x x x", raftfsm.Settings{Voters: 1}, ""},
		{"a stopping leader hands over to a voter that stays", "X>* X> X", five, "hand over 3"},

		{"a voter in a crash loop is replaced, even while it is up", "X X X% x", three, "promote 4, demote 3"},
		{"and while it is down", "X X X%-~ x", five, "promote 4, demote 3"},
		{"but only by a sound one", "X X X% x?", three, "promote 4"},
		{"the last three keep their votes", "X X% X%", three, ""},
		{"and so does an operator's voter", "X X X!% x", three, ""},
		{"a node in a crash loop gets no vote", "X X X- x%", three, ""},
		{"unless a voter stops", "X X X> x%", three, "promote 4, demote 3"},

		{"three non-voters become spares", "X X X x x x x", storing, "spare 4, spare 5, spare 6"},
		{"in different zones", "A B C a a b b c", storing, "spare 4, spare 6, spare 8"},
		{"each zone with a voter gets one", "A B C a+ a+ a+ b d", storing, "spare 7"},
		{"a former voter's copy is used", "X X X x+ x+ x x=", storing, "spare 7"},
		{"a spare that restarts is not replaced", "X X X x+ x+ x+-~ x", storing, ""},
		{"one that is lost or in a crash loop is", "X X X x+ x+% x+- x x", storing, "spare 7, spare 8"},
		{"a single voter has no spare", "X x", storing, ""},
		{"a complete copy goes before the zone", "A> B C a+ b+=", storing, "promote 5, demote 1, promote 4, demote 2, spare 2"},
		{"and one that is under way before none", "X- X X x x+", storing, "promote 5, demote 1, spare 4"},
		{"a vote moves to its zone's spare", "A A+ B c c+", storing, "promote 5, demote 1, spare 1, spare 4"},

		{"a dead non-voter goes", "X X X x-", removing, "expel 4, remove 4"},
		{"not before its time", "X X X x-~", removing, ""},
		{"nor without the setting", "X X X x-", five, ""},
		{"a dead voter first loses its vote", "X X X X X-", removing, "demote 5, expel 5, remove 5"},
		{"one of three voters stays", "X X X-", removing, ""},
		{"and so does one of five, of which only two are sound", "X X X? X? X-", removing, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := parseCluster(c.cluster, c.settings)
			var got []string
			for p := planMembership(m); p != (plan{}) && len(got) < 20; p = planMembership(m) {
				got = append(got, fmt.Sprintf("%s %d", p.what, uint64(p.node)))
				m.carryOut(p)
			}
			if got := strings.Join(got, ", "); got != c.want {
				t.Errorf("%s: got %q, want %q", c.cluster, got, c.want)
			}
		})
	}
}

func TestPlansAskBeforeTheyTake(t *testing.T) {
	settings := raftfsm.Settings{Voters: 3, RemoveAfter: time.Minute}
	for _, cluster := range []string{"X> X X X", "X X X X X", "A A B C", "X X X x-"} {
		m := parseCluster(cluster, settings)
		m.needed, m.removable = func(wire.NodeID) bool { return true }, func(wire.NodeID) bool { return false }
		if p := planMembership(m); p != (plan{}) {
			t.Errorf("%s: %v, although no node can be spared", cluster, p)
		}
	}
}

// A leader that waits for the minimum level must not take votes away, because only the raise sets KeepsSurplus.
func TestLowerTargetNeedsTheFeatureLevel(t *testing.T) {
	m := parseCluster("X X X X X", raftfsm.Settings{Voters: 3})
	m.level = raftfsm.ReplayFeatureLevel
	if p := planMembership(m); p != (plan{}) {
		t.Errorf("got %v", p)
	}
}

// The leader also plans while the nodes still wait for the minimum level.
func TestSparesNeedTheFeatureLevel(t *testing.T) {
	m := parseCluster("X X X x", raftfsm.Settings{Voters: 3, History: []wire.NodeID{1}})
	m.level = raftfsm.SpareFeatureLevel - 1
	if p := planMembership(m); p != (plan{}) {
		t.Errorf("got %v", p)
	}
}

func TestRestartsCountUntilANodeStaysUp(t *testing.T) {
	var leader tenure
	for _, step := range []struct {
		at          time.Duration
		incarnation wire.Incarnation
		state       raftfsm.NodeState
		want        int
	}{
		{0, 0, raftfsm.Down, 0},
		{1, 1, raftfsm.Up, 0},
		{2, 2, raftfsm.Up, 1},
		{3, 2, raftfsm.Down, 1},
		{30, 2, raftfsm.Down, 1},
		{31, 4, raftfsm.Up, 3},
		{40, 4, raftfsm.Up, 3},
		{41, 4, raftfsm.Up, 0},
		{42, 5, raftfsm.Up, 1},
	} {
		nodes := []raftfsm.Node{{ID: 1, Incarnation: step.incarnation, State: step.state}}
		if got := leader.restarts(nodes, leader.ages(step.at, nodes), 10)(nodes[0]); got != step.want {
			t.Errorf("%+v: got %d", step, got)
		}
	}
}

func TestRemoveAfterOutlastsARestart(t *testing.T) {
	for d, valid := range map[time.Duration]bool{0: true, -time.Second: false, 31 * time.Second: false, 32 * time.Second: true} {
		if err := CheckRemoveAfter(d, 4*time.Second); (err == nil) != valid {
			t.Errorf("%v: %v", d, err)
		}
	}
}
