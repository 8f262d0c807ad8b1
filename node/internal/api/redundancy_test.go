package api

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

// soundSurvey describes a cluster in which node 1 writes.
func soundSurvey(voters wire.NodeID) *survey {
	s := &survey{answers: map[wire.NodeID]replication{}, table: backlog{}, store: backlog{}, onNodes: true}
	s.name, s.loads = wire.NodeID.String, map[wire.NodeID]wire.NodeLoad{}
	for id := wire.NodeID(1); id <= voters; id++ {
		node := raftfsm.Node{ID: id}
		s.voters, s.up = append(s.voters, id), append(s.up, node)
		s.answers[id], s.store[id] = replication{}, 0
		s.copies = append(s.copies, coordinator.Copy{Node: node, Status: coordinator.Status{Copy: true, Votes: true, Writes: id == 1}})
	}
	s.able = s.voters
	return s
}

// withDatabase makes a survey that of a cluster in which some nodes cannot reach their database.
func withDatabase(cutOff ...wire.NodeID) func(*survey) {
	return func(s *survey) {
		s.onNodes, s.store = false, nil
		for _, id := range cutOff {
			s.copies[id-1].Problem = "no connection"
		}
	}
}

func TestObstacleHoldsReadinessBriefly(t *testing.T) {
	for catchingUp, hold := range map[bool]time.Duration{false: holdForOthers, true: holdForSelf} {
		r := &rollout{released: make(chan struct{})}
		r.record("lag", catchingUp, hold-1)
		if r.await() == "" {
			t.Errorf("ready before %v", hold)
		}
		r.record("lag", catchingUp, hold)
		r.record("lag", true, hold+1)
		if r.await() != "" || r.obstacle() == "" {
			t.Errorf("after %v, readiness waits for %q and a rollout for %q", hold, r.await(), r.obstacle())
		}
	}
}

func TestRedundancy(t *testing.T) {
	for name, c := range map[string]struct {
		voters  wire.NodeID
		change  func(*survey)
		mayFail uint32
		ready   bool // node 2, which has just started
	}{
		"sound":               {3, func(*survey) {}, 1, true},
		"an older leader":     {3, func(s *survey) { s.table, s.store = nil, nil }, 1, true},
		"a database":          {3, func(s *survey) { s.onNodes, s.store, s.copies = false, nil, nil }, 1, true},
		"own table lags":      {3, func(s *survey) { s.table[2] = 1 }, 0, false},
		"another copy lags":   {3, func(s *survey) { s.store[3] = 1 }, 0, false},
		"and its node starts": {3, func(s *survey) { s.store[3], s.answers[3] = 1, replication{Starting: true} }, 0, false},
		"all nodes start": {3, func(s *survey) {
			s.store[3] = 1
			s.answers[1], s.answers[3] = replication{Starting: true}, replication{Starting: true}
		}, 0, true},
		"behind an older writer": {3, func(s *survey) { s.store, s.copies[1].Lag, s.copies[1].Behind = nil, 9, catchUpWait+1 }, 0, false},
		"own copy is filled":     {5, func(s *survey) { s.copies[1].Votes = false }, 1, false},
		"another is filled":      {3, func(s *survey) { s.copies[2].Votes = false }, 0, false},
		"a damaged copy":         {3, func(s *survey) { s.copies[2].Damaged = true }, 0, false},
		"damage counts once":     {5, func(s *survey) { s.copies[1].Damaged, s.store[2] = true, 1 }, 1, true},
		"a detour":               {3, func(s *survey) { s.answers[2] = replication{Indirect: []wire.NodeID{3}} }, 0, false},
		"a silent node":          {3, func(s *survey) { delete(s.answers, 3) }, 0, false},
		"a node is down":         {3, func(s *survey) { s.up = s.up[:2] }, 0, true},
		"no writer":              {3, func(s *survey) { s.copies[0].Writes = false }, 0, false},
		"a copy has no vote":     {3, func(s *survey) { delete(s.store, 3) }, 0, false},
		"a lost copy votes":      {3, func(s *survey) { s.store[9] = 1 }, 0, true},
		"a hung disk":            {3, func(s *survey) { s.answers[3] = replication{Disk: "hangs"} }, 0, false},
		"two reach the database": {3, withDatabase(3), 1, true},
		"another reaches it":     {3, withDatabase(2, 3), 0, false},
		"only this one does":     {3, withDatabase(1, 3), 0, true},
		"two of five do":         {5, withDatabase(3, 4, 5), 1, true},
		"none does":              {3, withDatabase(1, 2, 3), 0, true},
		"one of five lags":       {5, func(s *survey) { s.store[3] = 1 }, 1, true},
		"this one of the five":   {5, func(s *survey) { s.store[2] = 1 }, 1, false},
	} {
		s := soundSurvey(c.voters)
		c.change(s)
		if got := s.mayFail(); got != c.mayFail {
			t.Errorf("%s: %d may fail, want %d", name, got, c.mayFail)
		}
		if obstacle := s.rolloutObstacle(2, true); (obstacle == "") != c.ready {
			t.Errorf("%s: the obstacle is %q", name, obstacle)
		}
	}
}
