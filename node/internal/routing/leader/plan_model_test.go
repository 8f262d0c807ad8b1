package leader

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/tier"
)

// TestPlansOfAFleet gives the planner the events of faults.TestFleet, with a model in place of the nodes. That is
// about a thousand times as fast, so it can try many more orders.
func TestPlansOfAFleet(t *testing.T) { playFleets(t, 5) }

func TestPlansOfManyFleets(t *testing.T) {
	tier.Long(t, "100,000 events")
	playFleets(t, 200)
}

func playFleets(t *testing.T, seeds uint64) {
	first := seed.Of(t)
	for i := range seeds {
		f := newFleetModel(t, first+i)
		for range 500 {
			f.event()
			f.pass(f.random.IntN(4) + f.random.IntN(10)/9*40)
		}
		f.settle()
	}
}

// fleetModel advances in seconds. Odd seeds have copies of the store, which take some seconds to fill. Even ones
// have a database.
type fleetModel struct {
	*membership
	t      *testing.T
	seed   uint64
	random *rand.Rand
	now    time.Duration
	leader tenure
	lastID wire.NodeID
	filled map[wire.NodeID]time.Duration // when the copy of a voter is complete
}

func newFleetModel(t *testing.T, seed uint64) *fleetModel {
	f := &fleetModel{t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), filled: map[wire.NodeID]time.Duration{}}
	target := []uint32{3, 5, 5, 7}[f.random.IntN(4)]
	f.membership = factsOf(nil, nil, raftfsm.Settings{Voters: target, RemoveAfter: 20 * time.Second})
	f.lostAfter = 16 * time.Second
	up := f.sound
	f.sound = func() []wire.NodeID {
		return slices.DeleteFunc(up(), func(id wire.NodeID) bool { return f.now < f.filled[id] })
	}
	f.needed = func(id wire.NodeID) bool {
		return f.row(id).State != raftfsm.Down && len(up())-1 < majority(f.voters()-1)
	}
	for range MinVoters {
		f.add()
		f.config = append(f.config, raftgroup.Member{ID: f.lastID, Voter: true})
	}
	return f
}

func (f *fleetModel) fail(format string, args ...any) {
	f.t.Helper()
	f.t.Fatalf("seed %d at %v: %s\n%+v\n%+v", f.seed, f.now, fmt.Sprintf(format, args...), f.config, f.nodes)
}

func (f *fleetModel) add() {
	f.lastID++
	f.nodes = append(f.nodes, raftfsm.Node{ID: f.lastID, Incarnation: 1, State: raftfsm.Up, Zone: string(rune('a' + f.random.IntN(3)))})
}

func (f *fleetModel) voters() int {
	return len(f.where(func(n *raftfsm.Node) bool { return f.votes(n.ID) }))
}

// where returns nodes in a random order.
func (f *fleetModel) where(is func(*raftfsm.Node) bool) (found []*raftfsm.Node) {
	for _, i := range f.random.Perm(len(f.nodes)) {
		if is(&f.nodes[i]) {
			found = append(found, &f.nodes[i])
		}
	}
	return found
}

// survives is what health says.
func (f *fleetModel) survives(lost []*raftfsm.Node) bool {
	left := slices.DeleteFunc(f.sound(), func(id wire.NodeID) bool {
		return slices.ContainsFunc(lost, func(n *raftfsm.Node) bool { return n.ID == id })
	})
	return len(left) >= majority(f.voters())
}

func (f *fleetModel) event() {
	up := f.where(func(n *raftfsm.Node) bool { return n.State == raftfsm.Up })
	some := up[:f.random.IntN(max(len(up)-MinVoters, 0)+1)]
	switch draw := f.random.IntN(10); {
	case draw < 3:
		for range min(1+f.random.IntN(3), 15-len(up)) {
			f.add()
		}
	case draw < 5:
		down := f.where(func(n *raftfsm.Node) bool { return n.State == raftfsm.Down })
		for _, n := range down[:min(len(down), 15-len(up))] {
			n.State, n.Incarnation = raftfsm.Up, n.Incarnation+1
		}
	case draw < 7:
		f.terminate(some)
	case draw == 9:
		zone := up[0].Zone
		some = slices.DeleteFunc(up, func(n *raftfsm.Node) bool { return n.Zone != zone })
		fallthrough
	default:
		for _, n := range some {
			if !f.survives(some) {
				break
			}
			defer func() { n.State = raftfsm.Down }() // all at once
		}
	}
}

func (f *fleetModel) terminate(nodes []*raftfsm.Node) {
	for _, n := range nodes {
		n.State, n.Stopping = raftfsm.Draining, true
	}
	for began := f.now; slices.ContainsFunc(f.nodes, func(n raftfsm.Node) bool { return n.Stopping }); f.pass(1) {
		f.nodes = slices.DeleteFunc(f.nodes, func(n raftfsm.Node) bool { return n.Stopping && !f.votes(n.ID) })
		if f.now-began > 30*time.Second {
			f.fail("a node could not leave, although three others stay")
		}
	}
}

// pass lets the planner make four changes per second, and returns how many it has made.
func (f *fleetModel) pass(seconds int) (changes int) {
	for range seconds {
		f.now += time.Second
		if f.random.IntN(100) == 0 {
			f.leader = tenure{}
		}
		for range 4 {
			f.age = f.leader.ages(f.now, f.nodes)
			p := planMembership(f.membership)
			if p == (plan{}) {
				break
			}
			f.check(p)
			changes++
		}
	}
	return changes
}

// check carries a plan out.
func (f *fleetModel) check(p plan) {
	n := f.row(p.node)
	if p.what == planExpel && (n.State != raftfsm.Down || f.votes(n.ID) || f.age(n) < f.settings.RemoveAfter) {
		f.fail("%v is premature", p)
	}
	if p.what == planPromote {
		f.filled[n.ID] = f.now + time.Duration(f.seed%2)*time.Duration(f.random.IntN(6))*time.Second
	}
	f.carryOut(p)
	up := f.where(func(n *raftfsm.Node) bool { return f.votes(n.ID) && n.State != raftfsm.Down })
	if f.voters() < MinVoters || len(up) < majority(f.voters()) {
		f.fail("after %v, %d of %d voters are up", p, len(up), f.voters())
	}
	if p.what == planDemote && n.State != raftfsm.Down && len(f.sound()) < MinVoters {
		f.fail("after %v, only %v are sound", p, f.sound())
	}
}

// settle checks that the plans come to rest, with no dead node and the best voters.
func (f *fleetModel) settle() {
	for len(f.where(func(n *raftfsm.Node) bool { return n.State == raftfsm.Up })) < MinVoters {
		f.add()
	}
	f.pass(600)
	if changes := f.pass(100); changes > 0 {
		f.fail("%d changes without an event", changes)
	}
	nodes, voters := map[string]int{}, map[string]int{}
	for _, n := range f.nodes {
		nodes[n.Zone]++
		if f.votes(n.ID) {
			voters[n.Zone]++
		}
		if n.State != raftfsm.Up {
			f.fail("node %v remains", n.ID)
		}
	}
	fewer, places := max(voters["a"], voters["b"], voters["c"])-1, 0
	for _, count := range nodes {
		places += min(count, fewer)
	}
	if want := min(int(f.settings.Voters), (len(f.nodes)-1)|1); f.voters() != want || places >= want || len(f.config) != len(f.nodes) {
		f.fail("the voters are %v, of the nodes %v; want %d", voters, nodes, want)
	}
}
