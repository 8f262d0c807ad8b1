package leader

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"imroute/mesh/wire"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// factsOf describes a cluster in which all nodes are ready and sound, and those that are down are lost. No voter leads it.
func factsOf(config []raftgroup.Member, nodes []raftfsm.Node, s raftfsm.Settings) *membership {
	m := &membership{config: config, nodes: nodes, settings: s, level: raftfsm.MaxFeatureLevel, lostAfter: time.Minute}
	m.ready = func(id wire.NodeID) bool { return m.row(id).State != raftfsm.Down }
	m.age = func(raftfsm.Node) time.Duration { return time.Minute }
	m.restarts = func(raftfsm.Node) int { return 0 }
	m.copied = func() []wire.NodeID { return nil }
	m.needed = func(wire.NodeID) bool { return false }
	m.removable = func(wire.NodeID) bool { return true }
	m.sound = func() (sound []wire.NodeID) {
		for _, n := range m.nodes {
			if m.votes(n.ID) && n.State != raftfsm.Down {
				sound = append(sound, n.ID)
			}
		}
		return sound
	}
	return m
}

func TestPlanMembership(t *testing.T) {
	const v, n = true, false
	m := func(id wire.NodeID, voter bool) raftgroup.Member { return raftgroup.Member{ID: id, Voter: voter} }
	type members = []raftgroup.Member
	nodes := func(roles ...raftfsm.Role) (out []raftfsm.Node) {
		for i, r := range roles {
			out = append(out, raftfsm.Node{ID: wire.NodeID(i + 1), Role: r, State: raftfsm.Up})
		}
		return out
	}
	dead := func(id int, nodes []raftfsm.Node) []raftfsm.Node {
		nodes[id-1].State = raftfsm.Down
		return nodes
	}
	const auto, voter, non, gone = raftfsm.RoleAuto, raftfsm.RoleVoter, raftfsm.RoleNonVoter, raftfsm.RoleRemoved
	for _, c := range []struct {
		name   string
		config members
		nodes  []raftfsm.Node
		target uint32
		ready  []wire.NodeID
		want   plan
		lost   []wire.NodeID
	}{
		{"one alone", members{m(1, v)}, nodes(auto), 3, []wire.NodeID{1}, plan{}, nil},
		{"a joiner is a non-voter first", members{m(1, v)}, nodes(auto, auto), 3, []wire.NodeID{1, 2}, plan{planAdd, 2}, nil},
		{"a second voter waits for a third", members{m(1, v), m(2, n)}, nodes(auto, auto), 3, []wire.NodeID{1, 2}, plan{}, nil},
		{"and until that one has caught up", members{m(1, v), m(2, n), m(3, n)}, nodes(auto, auto, auto), 3, []wire.NodeID{1, 2}, plan{}, nil},
		{"then comes first", members{m(1, v), m(3, n), m(2, n)}, nodes(auto, auto, auto), 3, []wire.NodeID{1, 2, 3}, plan{planPromote, 2}, nil},
		{"two voters become three", members{m(1, v), m(2, v), m(3, n)}, nodes(auto, auto, auto), 3, []wire.NodeID{3}, plan{planPromote, 3}, nil},
		{"the target is reached", members{m(1, v), m(2, v), m(3, v), m(4, n)}, nodes(auto, auto, auto, auto), 3, []wire.NodeID{4}, plan{}, nil},
		{"four voters survive no more failures than three", members{m(1, v), m(2, v), m(3, v), m(4, n)}, nodes(auto, auto, auto, auto), 5, []wire.NodeID{4}, plan{}, nil},
		{"a target of one", members{m(1, v), m(2, n), m(3, n)}, nodes(auto, auto, auto), 1, []wire.NodeID{2, 3}, plan{}, nil},
		{"an operator demotes a voter", members{m(1, v), m(2, v), m(3, v)}, nodes(auto, non, auto), 3, nil, plan{planDemote, 2}, nil},
		{"but the last one stays", members{m(1, v)}, nodes(non), 3, nil, plan{}, nil},
		{"and so does one that is needed, as node 3 is here", members{m(1, v), m(2, v), m(3, v)}, nodes(auto, auto, non), 3, nil, plan{}, nil},
		{"an operator promotes a voter beyond the target", members{m(1, v), m(2, n)}, nodes(auto, voter), 1, []wire.NodeID{2}, plan{planPromote, 2}, nil},
		{"once it is ready", members{m(1, v), m(2, n)}, nodes(auto, voter), 1, nil, plan{}, nil},
		{"a non-voter is never promoted", members{m(1, v), m(2, n), m(3, n)}, nodes(auto, non, non), 3, []wire.NodeID{2, 3}, plan{}, nil},
		{"a node that left the table leaves the configuration", members{m(1, v), m(2, v), m(9, v)}, nodes(auto, auto), 3, nil, plan{planRemove, 9}, nil},
		{"a node that is to be removed first loses its vote", members{m(1, v), m(2, v), m(3, v)}, nodes(auto, gone, auto), 3, nil, plan{planDemote, 2}, nil},
		{"but the last voter stays", members{m(1, v)}, nodes(gone), 3, nil, plan{}, nil},
		{"and stays until its incarnation has ended", members{m(1, v), m(2, n)}, nodes(auto, gone), 3, []wire.NodeID{1, 2}, plan{}, nil},
		{"then it is removed from the table", members{m(1, v), m(2, n)}, dead(2, nodes(auto, gone)), 3, nil, plan{planForget, 2}, nil},
		{"even if it was never in the configuration", members{m(1, v)}, dead(2, nodes(auto, gone)), 3, nil, plan{planForget, 2}, nil},
		{"not while it is a voter", members{m(1, v), m(2, v)}, dead(2, nodes(auto, gone)), 3, nil, plan{planDemote, 2}, nil},
		{"a leaving voter stays while those without it could decide nothing", members{m(1, v), m(3, v), m(9, v)}, nodes(auto, auto, gone), 3, nil, plan{planAdd, 2}, nil},
		{"a dead voter leaves before it", members{m(1, v), m(2, v), m(9, v)}, nodes(auto, gone), 3, nil, plan{planRemove, 9}, nil},
		{"joins before removals", members{m(1, v), m(9, v)}, nodes(auto, auto), 3, nil, plan{planAdd, 2}, nil},
		{"a non-voter takes the place of a lost voter", members{m(1, v), m(2, v), m(3, v), m(4, n)}, nodes(auto, auto, auto, auto), 3, []wire.NodeID{1, 3, 4}, plan{planPromote, 4}, []wire.NodeID{2}},
		{"then the lost voter loses its vote", members{m(1, v), m(2, v), m(3, v), m(4, v)}, nodes(auto, auto, auto, auto), 3, []wire.NodeID{1, 3, 4}, plan{planDemote, 2}, []wire.NodeID{2}},
		{"and none when it is back", members{m(1, v), m(2, n), m(3, v), m(4, v)}, nodes(auto, auto, auto, auto), 3, []wire.NodeID{1, 2, 3, 4}, plan{}, nil},
		{"nobody to take its place", members{m(1, v), m(2, v), m(3, v), m(4, n)}, nodes(auto, auto, auto, auto), 3, []wire.NodeID{1, 3}, plan{}, []wire.NodeID{2}},
		{"one of five voters lost: four would survive no more", members{m(1, v), m(2, v), m(3, v), m(4, v), m(5, v)}, nodes(auto, auto, auto, auto, auto), 5, []wire.NodeID{1, 2, 3, 4}, plan{}, []wire.NodeID{5}},
		{"two of five voters lost: three survive one more", members{m(1, v), m(2, v), m(3, v), m(4, v), m(5, v)}, nodes(auto, auto, auto, auto, auto), 5, []wire.NodeID{1, 2, 3}, plan{planDemote, 4}, []wire.NodeID{4, 5}},
		{"both lose their votes", members{m(1, v), m(2, v), m(3, v), m(4, n), m(5, v)}, nodes(auto, auto, auto, auto, auto), 5, []wire.NodeID{1, 2, 3}, plan{planDemote, 5}, []wire.NodeID{4, 5}},
		{"one of them back: four would survive no more", members{m(1, v), m(2, v), m(3, v), m(4, n), m(5, n)}, nodes(auto, auto, auto, auto, auto), 5, []wire.NodeID{1, 2, 3, 4}, plan{}, []wire.NodeID{5}},
		{"both back", members{m(1, v), m(2, v), m(3, v), m(4, n), m(5, n)}, nodes(auto, auto, auto, auto, auto), 5, []wire.NodeID{1, 2, 3, 4, 5}, plan{planPromote, 4}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			among := func(list []wire.NodeID) func(wire.NodeID) bool {
				return func(id wire.NodeID) bool { return slices.Contains(list, id) }
			}
			needed := func(id wire.NodeID) bool { return id == 3 || slices.Contains(c.config, m(9, v)) }
			for i, n := range c.nodes {
				if slices.Contains(c.lost, n.ID) {
					c.nodes[i].State = raftfsm.Down
				}
			}
			facts := factsOf(c.config, c.nodes, raftfsm.Settings{Voters: c.target})
			facts.ready, facts.needed = among(c.ready), needed
			got := planMembership(facts)
			if got != c.want {
				t.Errorf("got %v %v, want %v %v", got.what, got.node, c.want.what, c.want.node)
			}
		})
	}
}

// TestVotersWithoutStore follows the plans to their end. In each cluster, "s" is a node with a store
// and "n" one without. Capital letters vote.
func TestVotersWithoutStore(t *testing.T) {
	for _, c := range []struct {
		from, want string
		target     uint32
		stores     bool
		successor  wire.NodeID // of node 1
	}{
		{"Nnn", "NNN", 3, false, 0},
		{"NNSs", "NNSs", 3, false, 0},
		{"Snn", "Snn", 3, true, 0},
		{"NSS", "NSS", 3, true, 2},
		{"NNS", "NNS", 3, true, 3},
		{"NSSs", "nSSS", 3, true, 2},
		{"NSSs", "nSSS", 5, true, 2},
		{"NNNsss", "nnnSSS", 3, true, 4},
		{"NNNs", "nNNS", 3, true, 4},
		{"Ns", "nS", 1, true, 2},
		{"Ns", "nS", 3, true, 2},
	} {
		s := raftfsm.Settings{Voters: c.target, Database: c.stores}
		var config []raftgroup.Member
		var nodes []raftfsm.Node
		for i, letter := range c.from {
			id, version := wire.NodeID(i+1), "v1"
			if unicode.ToLower(letter) == 'n' {
				version += "+nostore"
			}
			config = append(config, raftgroup.Member{ID: id, Voter: unicode.IsUpper(letter)})
			nodes = append(nodes, raftfsm.Node{ID: id, State: raftfsm.Up, Version: version})
		}
		got := []rune(c.from)
		for steps := 0; ; steps++ {
			p := planMembership(factsOf(config, nodes, s))
			if p == (plan{}) {
				break
			}
			if steps > 2*len(nodes) {
				t.Fatalf("%s: the plans do not end", c.from)
			}
			i := p.node - 1
			config[i].Voter, got[i] = false, unicode.ToLower(got[i])
			if p.what == planPromote {
				config[i].Voter, got[i] = true, unicode.ToUpper(got[i])
			}
		}
		facts := factsOf(config, nodes, s)
		facts.self = 1
		if to := facts.successor(); string(got) != c.want || to != c.successor {
			t.Errorf("%s becomes %s, and node 1 hands over to %d; want %s and %d", c.from, string(got), to, c.want, c.successor)
		}
	}
}

func TestLostVoter(t *testing.T) {
	up, down := []raftfsm.Node{{ID: 1, State: raftfsm.Up}}, []raftfsm.Node{{ID: 1, State: raftfsm.Down}}
	tn := &tenure{}
	for _, c := range []struct {
		at    time.Duration
		nodes []raftfsm.Node
		want  bool
	}{{0, up, false}, {1, down, false}, {10, down, false}, {11, down, true}, {12, up, false}, {13, down, false}, {23, down, true}} {
		age := tn.ages(c.at, c.nodes)(c.nodes[0])
		if got := c.nodes[0].State == raftfsm.Down && age >= 10; got != c.want {
			t.Errorf("at %d: lost %t, want %t", c.at, got, c.want)
		}
	}
}

// A leader without a store may hand over between the promotions of the second and the third voter.
func TestVoterWithoutStoreWaitsForTheThird(t *testing.T) {
	config := []raftgroup.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3}}
	nodes := []raftfsm.Node{{ID: 1, State: raftfsm.Up, Version: "v1+nostore"}, {ID: 2, State: raftfsm.Up}, {ID: 3, State: raftfsm.Up}}
	facts := factsOf(config, nodes, raftfsm.Settings{Voters: 3, Database: true})
	if got := planMembership(facts); got != (plan{planPromote, 3}) {
		t.Errorf("when the third is ready: %v", got)
	}
	facts.ready = func(wire.NodeID) bool { return false }
	if got := planMembership(facts); got != (plan{}) {
		t.Errorf("before it is ready: %v", got)
	}
}

// With a mutex in its place, this wait would stop virtual time.
func TestLeaverWaitsForAPromotionUntilItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &Leader{promoting: make(chan struct{}, 1)}
		if err := l.lockPromotions(t.Context()); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := l.checkLeaver(ctx, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("during a promotion: %v", err)
		}
	})
}
