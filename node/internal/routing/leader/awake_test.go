package leader

import (
	"math/rand/v2"
	"testing"
	"time"

	"imroute/raftfsm"
	"imroute/testdata/kit/seed"
)

func TestOwnPauseEndsNoLease(t *testing.T) {
	const lease, margin = 4 * time.Second, 250 * time.Millisecond
	var c awakeClock
	nodes, now := []raftfsm.Node{{ID: 1, Incarnation: 5, State: raftfsm.Up}}, time.Hour
	g := NewGrants(lease, margin)
	g.Observe(c.read(now), nodes)
	now += time.Minute
	resumed := now
	for len(g.Expired(c.read(now), nodes)) == 0 {
		now += expiryTick
	}
	if took := now - resumed; took < lease || took > lease+margin {
		t.Errorf("a silent node was ended %v after the pause, want about a lease", took)
	}
}

// A lease that ended early by this clock would give two owners.
func TestAwakeClockIsNeverFast(t *testing.T) {
	r := rand.New(rand.NewPCG(seed.Of(t), 0))
	var c awakeClock
	latest := time.Hour
	before := c.read(latest)
	for range 10_000 {
		now := latest + time.Duration(r.Int64N(int64(time.Second))) - 300*time.Millisecond
		got := c.read(now)
		if passed := max(now-latest, 0); got < before || got-before > passed {
			t.Fatalf("it advanced by %v in %v", got-before, passed)
		}
		before, latest = got, max(latest, now)
	}
}

// The leader looks less often while anyEndsBy is false, which must delay no end.
func TestEndsAreForeseen(t *testing.T) {
	nodes := []raftfsm.Node{{ID: 1, Incarnation: 5, State: raftfsm.Up}, {ID: 2, Incarnation: 6, State: raftfsm.Down}}
	g := NewGrants(4*time.Second, 250*time.Millisecond)
	g.Observe(0, nodes)
	g.Renew(time.Second, nodes[0], 5)
	for at := time.Second; at < 6*time.Second; at += expiryTick {
		if foreseen := g.anyEndsBy(at, nodes); foreseen != (len(g.Expired(at, nodes)) > 0) {
			t.Errorf("at %v an end is foreseen: %t", at, foreseen)
		}
	}
}
