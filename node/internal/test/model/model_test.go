// Package model checks the protocol of leases, terms and takeovers. It explores every order of
// events for a few nodes, with sessions, elections, crashes and late messages.
//
// In every state an id has one owner, epochs only rise, and no client waits for ever. The real code
// makes the decisions (ownership.Entry, ownership.Lease, leader.Grants, quorum.Confirmer, raftfsm.Table).
//
// TestRules removes each rule in turn and expects a violation. See DESIGN.md of package ownership.
package model

import (
	"flag"
	"testing"
	"time"

	"imroute/testdata/kit/tier"
)

var large = flag.Bool("large", false, "explore more states, which takes minutes instead of seconds")

const (
	nodeA = 0
	nodeB = 1
	nodeC = 2

	nobody = 1 // the set without any session
)

var worlds = []config{
	{
		name: "takeover", place: [3]uint8{nodeA, nodeB, nodeA}, leader: nodeC,
		budget: budget{disconnects: 1},
	},
	{
		name: "three nodes", place: [3]uint8{nodeA, nodeB, nodeC}, registered: true, leader: nodeC,
		budget: budget{reasks: 1, lateRevokes: 1},
	},
	{
		name: "crash", place: [3]uint8{nodeA, nodeB, nodeA}, leader: nodeC,
		budget: budget{crashes: 1, expiries: 1},
		only:   0,
	},
	{
		name: "copies", place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC,
		budget: budget{lates: 1, kicks: 1, expiries: 1},
	},
	{
		name: "moves", place: [3]uint8{nodeA, nodeB, nodeA}, leader: nodeC, moves: true,
		budget: budget{lateRevokes: 1, reasks: 1},
	},
	{
		name: "moves on", place: [3]uint8{nodeA, nodeB, nodeC}, registered: true, leader: nodeC, moves: true,
		budget: budget{lateRevokes: 1},
	},
	{
		name: "vacancies", place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC, slow: true,
		budget: budget{disconnects: 2, lateRevokes: 1},
	},
	{
		name: "woken together", place: [3]uint8{nodeA, nodeB, nodeC}, registered: true, leader: nodeC, deaf: 1 << nodeA,
		budget: budget{expiries: 1, disconnects: 1},
	},
	{
		name: "stopped in order", place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC,
		budget: budget{stops: 1, lates: 1, expiries: 1},
	},
	{
		name: "succession", place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC,
		budget: budget{crashes: 1, stops: 1, notices: 1},
	},
	{
		name: "succession with guests", place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC, guests: true,
		budget: budget{crashes: 1, notices: 1},
	},
	{
		name: "clone", place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC,
		budget: budget{clones: 2, expiries: 1},
	},
	{
		name: "succession of a leader", leader: nodeA, only: nobody, timed: true, raft: true, renews: 1 << nodeA, length: 1,
		budget: budget{elections: 2, renewals: 1, crashes: 1, notices: 1},
	},
	{
		name: "leaving", place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC,
		budget: budget{leaves: 1, removes: 1, expiries: 1},
	},
	{
		name: "second logins are rejected", place: [3]uint8{nodeA, nodeB, nodeC}, leader: nodeC, reject: true,
		budget: budget{disconnects: 2, expiries: 1},
	},
	{
		name: "recovery", place: [3]uint8{nodeA, nodeB, nodeC}, leader: nodeC,
		budget: budget{recovers: 1, disconnects: 1},
	},
	{
		name: "leases of different lengths", leader: nodeC, only: nobody, timed: true, raft: true, renews: 1 << nodeA, length: 1, longer: 2,
		budget: budget{elections: 1, renewals: 2, losses: 1},
		elect:  [][2]uint8{{nodeC, nodeB}},
	},
	{
		name: "leader stopped in order", place: [3]uint8{nodeA, nodeB, nodeB}, registered: true, only: setOf(1) | setOf(3), leader: nodeA,
		raft: true, budget: budget{stops: 1, lates: 1, elections: 1},
	},
	{
		name: "leader leaves", place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, only: setOf(1) | setOf(2), leader: nodeC,
		raft: true, budget: budget{leaves: 1, elections: 1},
	},
	{
		name: "lease", leader: nodeC, only: nobody, timed: true, raft: true, renews: 1 << nodeA, length: 1,
		budget: budget{elections: 2, renewals: 2, losses: 1, ends: 1},
	},
	{
		name: "overlapping renewals", leader: nodeC, only: nobody, timed: true, raft: true, renews: 1 << nodeA, length: 2, overlap: true,
		budget: budget{elections: 1, renewals: 3, losses: 1, ends: 1},
	},
	{
		name: "lease and crash", leader: nodeC, only: nobody, timed: true, raft: true, renews: 1 << nodeA, length: 1,
		budget: budget{elections: 1, renewals: 2, losses: 1, crashes: 1},
	},
	{
		name: "drift", leader: nodeC, only: nobody, timed: true, raft: true, renews: 1 << nodeA, length: 2, margin: 1, spread: 1,
		budget: budget{elections: 1, renewals: 2, losses: 1},
	},
	{
		name: "expiry of an owner", place: [3]uint8{nodeA, nodeB, nodeB}, registered: true, only: setOf(1) | setOf(3), leader: nodeC,
		timed: true, raft: true, deaf: everybody, renews: 1 << nodeA, length: 1, budget: budget{renewals: 1, elections: 1},
	},
}

// limit is the number of explored states of a world. The race detector is five times slower and has
// nothing to find in a single goroutine, so its limit is lower.
func limit() int {
	switch {
	case *large:
		return 3_000_000
	case raceDetector:
		return 4_000
	}
	return 20_000
}

func TestWorlds(t *testing.T) {
	tier.CI(t, "visits every state of the model")
	for _, cfg := range worlds {
		cfg.limit = limit()
		t.Run(cfg.name, func(t *testing.T) {
			began := time.Now()
			f := explore(cfg, allRules)
			t.Logf("%d states, depth %d, complete: %v, %v", f.states, f.depth, f.complete, time.Since(began).Round(time.Millisecond))
			if f.violation != "" {
				t.Fatalf("%s, by%s", f.violation, f.story())
			}
		})
	}
}

// TestWalks goes far deeper than TestWorlds, by random steps.
func TestWalks(t *testing.T) {
	for _, cfg := range worlds {
		t.Run(cfg.name, func(t *testing.T) {
			steps, m := 0, newModel(cfg, allRules) // the model remembers its calls
			for seed := range uint64(limit() / 100) {
				f := m.walk(seed, 120)
				steps += f.depth
				if f.violation != "" {
					t.Fatalf("seed %d: %s, by%s", seed, f.violation, f.story())
				}
			}
			t.Logf("%d steps", steps)
		})
	}
}
