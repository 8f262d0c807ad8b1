package lead

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
	"imroute/raftfsm/store"
)

// parseCluster reads one word for each node, whose ids count from 1. The letter is the zone, or x for none, and a
// capital letter votes. Further characters say more:
//
//	!  it has the role of a voter     -  it is down, and lost       ~  it has only just gone down, or come back
//	>  it is stopping                 ?  its copy is not sound      *  it leads
func parseCluster(text string, s raftfsm.Settings) *membership {
	var config []store.Member
	var nodes []raftfsm.Node
	words := strings.Fields(text)
	has := func(id wire.NodeID, mark string) bool { return strings.Contains(words[id-1], mark) }
	for i, word := range words {
		n := raftfsm.Node{ID: wire.NodeID(i + 1), Incarnation: 2, State: raftfsm.Up, Zone: strings.Trim(strings.ToLower(word[:1]), "x")}
		if has(n.ID, "!") {
			n.Role = raftfsm.RoleVoter
		}
		if has(n.ID, "-") {
			n.State = raftfsm.Down
		}
		if has(n.ID, ">") {
			n.State, n.Stopping = raftfsm.Draining, true
		}
		config, nodes = append(config, store.Member{ID: n.ID, Voter: word[0] < 'a'}), append(nodes, n)
	}
	m := factsOf(config, nodes, s)
	m.self = wire.NodeID(slices.IndexFunc(words, func(w string) bool { return strings.Contains(w, "*") }) + 1)
	m.age = func(n raftfsm.Node) time.Duration {
		if has(n.ID, "~") {
			return m.lostAfter - 1
		}
		return m.lostAfter
	}
	up := m.sound
	m.sound = func() []wire.NodeID {
		return slices.DeleteFunc(up(), func(id wire.NodeID) bool { return has(id, "?") })
	}
	return m
}

// carryOut applies a plan to the facts.
func (m *membership) carryOut(p plan) {
	i := slices.IndexFunc(m.config, func(c store.Member) bool { return c.ID == p.node })
	switch p.what {
	case planPromote, planDemote:
		m.config[i].Voter = p.what == planPromote
	case planAdd:
		m.config = append(m.config, store.Member{ID: p.node})
	case planRemove:
		m.config = slices.Delete(m.config, i, i+1)
	case planForget, planExpel:
		m.nodes = slices.DeleteFunc(m.nodes, func(n raftfsm.Node) bool { return n.ID == p.node })
	case planHandOver:
		m.self = p.node
	}
}

// TestPlansInOrder follows the plans to their end.
func TestPlansInOrder(t *testing.T) {
	three, five := raftfsm.Settings{Voters: 3}, raftfsm.Settings{Voters: 5}
	removing := raftfsm.Settings{Voters: 5, RemoveAfter: time.Minute}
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

func TestRemoveAfterOutlastsARestart(t *testing.T) {
	for d, valid := range map[time.Duration]bool{0: true, -time.Second: false, 31 * time.Second: false, 32 * time.Second: true} {
		if err := CheckRemoveAfter(d, 4*time.Second); (err == nil) != valid {
			t.Errorf("%v: %v", d, err)
		}
	}
}
