package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

// soundSurvey describes a cluster in which node 1 writes.
func soundSurvey(voters wire.NodeID) *Survey {
	s := &Survey{answers: map[wire.NodeID]replication{}, table: backlog{}, store: backlog{}, onNodes: true}
	s.name, s.loads = wire.NodeID.String, map[wire.NodeID]wire.NodeLoad{}
	for id := wire.NodeID(1); id <= voters; id++ {
		node := raftfsm.Node{ID: id}
		s.voters, s.up = append(s.voters, id), append(s.up, node)
		s.answers[id], s.store[id] = replication{}, 0
		s.copies = append(s.copies, coordinator.Copy{Node: node, Copy: true, Votes: true, Writes: id == 1})
	}
	s.able = s.voters
	return s
}

// withDatabase makes a survey that of a cluster in which some nodes cannot reach their database.
func withDatabase(cutOff ...wire.NodeID) func(*Survey) {
	return func(s *Survey) {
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
		change  func(*Survey)
		mayFail uint32
		ready   bool // node 2, which has just started
	}{
		"sound":               {3, func(*Survey) {}, 1, true},
		"an older leader":     {3, func(s *Survey) { s.table, s.store = nil, nil }, 1, true},
		"a database":          {3, func(s *Survey) { s.onNodes, s.store, s.copies = false, nil, nil }, 1, true},
		"own table lags":      {3, func(s *Survey) { s.table[2] = 1 }, 0, false},
		"another copy lags":   {3, func(s *Survey) { s.store[3] = 1 }, 0, false},
		"and its node starts": {3, func(s *Survey) { s.store[3], s.answers[3] = 1, replication{Starting: true} }, 0, false},
		"all nodes start": {3, func(s *Survey) {
			s.store[3] = 1
			s.answers[1], s.answers[3] = replication{Starting: true}, replication{Starting: true}
		}, 0, true},
		"behind an older writer": {3, func(s *Survey) { s.store, s.copies[1].Lag, s.copies[1].Behind = nil, 9, catchUpWait+1 }, 0, false},
		"own copy is filled":     {5, func(s *Survey) { s.copies[1].Votes = false }, 1, false},
		"another is filled":      {3, func(s *Survey) { s.copies[2].Votes = false }, 0, false},
		"a damaged copy":         {3, func(s *Survey) { s.copies[2].Damaged = true }, 0, false},
		"damage counts once":     {5, func(s *Survey) { s.copies[1].Damaged, s.store[2] = true, 1 }, 1, true},
		"a detour":               {3, func(s *Survey) { s.answers[2] = replication{Indirect: []wire.NodeID{3}} }, 0, false},
		"a silent node":          {3, func(s *Survey) { delete(s.answers, 3) }, 0, false},
		"a node is down":         {3, func(s *Survey) { s.up = s.up[:2] }, 0, true},
		"no writer":              {3, func(s *Survey) { s.copies[0].Writes = false }, 0, false},
		"a copy has no vote":     {3, func(s *Survey) { delete(s.store, 3) }, 0, false},
		"a lost copy votes":      {3, func(s *Survey) { s.store[9] = 1 }, 0, true},
		"a hung disk":            {3, func(s *Survey) { s.answers[3] = replication{Disk: "hangs"} }, 0, false},
		"two reach the database": {3, withDatabase(3), 1, true},
		"another reaches it":     {3, withDatabase(2, 3), 0, false},
		"only this one does":     {3, withDatabase(1, 3), 0, true},
		"two of five do":         {5, withDatabase(3, 4, 5), 1, true},
		"none does":              {3, withDatabase(1, 2, 3), 0, true},
		"one of five lags":       {5, func(s *Survey) { s.store[3] = 1 }, 1, true},
		"this one of the five":   {5, func(s *Survey) { s.store[2] = 1 }, 1, false},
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

// TestStoreHealth: each problem of the stored conversations is named with its node.
func TestStoreHealth(t *testing.T) {
	node := func(id wire.NodeID, st coordinator.Status) coordinator.Copy {
		return coordinator.Copy{Node: raftfsm.Node{ID: id, Name: fmt.Sprintf("n%d", uint64(id)), State: raftfsm.Up}, Status: st}
	}
	good, silent := node(1, coordinator.Status{Copy: true, Writes: true, Bytes: 4 << 20}), node(2, coordinator.Status{})
	silent.Err = errors.New("no answer")
	receiver := func(t store.Transfer) coordinator.Copy {
		return node(2, coordinator.Status{Copy: true, Lag: 7, Behind: time.Minute, Transfer: t})
	}
	for want, copies := range map[string][]coordinator.Copy{
		"":                               nil,
		" ":                              {good, node(4, coordinator.Status{}), silent},
		"no majority of the replicas":    {node(1, coordinator.Status{Copy: true})},
		"node n2 has no free space":      {good, node(2, coordinator.Status{Copy: true, Full: true})},
		"node n3 has no replica":         {good, node(3, coordinator.Status{})},
		"n2 has lacked 7 changes for 1m": {good, node(2, coordinator.Status{Copy: true, Lag: 7, Behind: time.Minute})},

		"n2 is receiving a full replica of the stored conversations: 25%, 2 of 8 MiB": {good, receiver(store.Transfer{Received: 2 << 20, Size: 8 << 20})},
		"50%, 2 of 4 MiB":           {good, receiver(store.Transfer{Received: 2 << 20})},
		"lacks 3 MiB of disk space": {good, receiver(store.Transfer{Size: 8 << 20, ShortBy: 5 << 19})},
	} {
		f := new(problems)
		checkStore(f, &Survey{copies: copies, voters: []wire.NodeID{1, 2, 3}})
		got := strings.Join(*f, "; ")
		if !strings.Contains(got, strings.TrimSpace(want)) || (strings.TrimSpace(want) == "") != (got == "") || len(*f) > 1 {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
