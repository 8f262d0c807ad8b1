package faults

import (
	"context"
	"runtime"
	"slices"
	"testing"
	"time"

	"imroute/node/internal/test/kit/simnet"
	"imroute/raftfsm"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/tier"
)

// TestLargeCluster starts many nodes in virtual time, with the timings of an ordinary node.
// It kills the leader, which also writes the stored conversations unless they have a leader of their
// own; then that one is killed next. Clients must be served again within the promised time, no other
// node may lose its incarnation, and all checkers must agree. The log has the figures for the manual.
//
// Processors are infinitely fast in virtual time, so this shows protocols and counts, and no rates.
//
// The flag -size counts nodes.
func TestLargeCluster(t *testing.T) {
	tier.CI(t, "a simulated cluster with more nodes than voters")
	if raceEnabled {
		t.Skip("the race detector may crash in virtual time")
	}
	now := virtualClock(t)
	size := sizeOr(8)
	if size <= raftfsm.DefaultVoters+1 || size > maxSimNodes {
		t.Fatalf("-size is %d: want %d to %d", size, raftfsm.DefaultVoters+2, maxSimNodes)
	}
	var s *simulation
	var e Evidence
	var lost []Violation
	simnet.Run(t, func(t *testing.T) {
		s = newSimulationOf(t, size, seed.Of(t), now)
		s.c.Timings, s.net.Latency = DefaultTimings(), 250*time.Microsecond
		defer s.end()
		defer s.logIfFailed()
		s.begin()
		t.Logf("%d nodes are ready after %v", size, s.since().Round(time.Millisecond))
		s.logIdleCosts()

		w := s.c.Load(t, LoadOptions{Pause: time.Second, Clients: 2 * size, Lookers: 3, Couriers: 3, Writers: 4, Calm: true})
		s.failOver(w, "leader", s.leader())
		s.failOver(w, "writer", s.writer())
		s.c.AwaitAgreement(t, startWait)
		lost, _ = w.readBack(t)
		w.stop()
		var err error
		if e, err = s.evidence(); err != nil {
			t.Error(err)
		}
	})
	for _, v := range append(Check(&e), lost...) {
		t.Errorf("violation: %s", v)
	}
	for _, v := range s.wrong {
		t.Error(v)
	}
}

// maxSimNodes is how many hosts simnet.Addr has addresses for.
const maxSimNodes = 250

// logIdleCosts reports what the cluster does without clients.
func (s *simulation) logIdleCosts() {
	const watch = 2 * time.Second
	s.c.Wait(3 * time.Second) // connections probe for their packet size at first
	before := s.net.Traffic()
	s.c.Wait(watch)
	after := s.net.Traffic()
	var leader simnet.Sent
	var others []simnet.Sent
	leads := s.leader()
	for i, n := range s.nodes {
		one := simnet.Sent{
			Packets: (after[i].Packets - before[i].Packets) / int(watch.Seconds()), Bytes: (after[i].Bytes - before[i].Bytes) / int(watch.Seconds()),
		}
		if n == leads {
			leader = one
		} else {
			others = append(others, one)
		}
	}
	slices.SortFunc(others, func(a, b simnet.Sent) int { return a.Packets - b.Packets })
	usual := others[len(others)/2]
	s.t.Logf("idle, per second: the leader sends %d packets with %d KiB, another node %d with %d KiB",
		leader.Packets, leader.Bytes>>10, usual.Packets, usual.Bytes>>10)

	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	s.t.Logf("idle, per node: %d goroutines, %d KiB of heap and stacks",
		runtime.NumGoroutine()/len(s.nodes), int(m.HeapInuse+m.StackInuse)>>10/len(s.nodes))
}

// writer returns the node that writes the stored conversations.
func (s *simulation) writer() *simNode { return s.nodes[s.c.namedWriter(s.t).Index] }

// failOver kills a node, waits until all clients are served, and starts the node again.
func (s *simulation) failOver(w *Workload, role string, victim *simNode) {
	if victim == nil {
		s.t.Fatalf("there is no %s", role)
	}
	before, since := s.incarnations(), s.c.history.now()
	victim.crash()
	took := w.AwaitServed(s.t, since, recoverWait)
	s.t.Logf("the %s is killed: all clients are served again after %v", role, took.Round(time.Millisecond))
	if promised := servedLeader(s.c.Timings); took > promised {
		s.t.Errorf("promised within %v", promised)
	}
	if err := victim.ensure(); err != nil {
		s.t.Fatal(err)
	}
	victim.awaitReady()
	for name, now := range s.incarnations() {
		if name != victim.name && now != before[name] {
			s.t.Errorf("%s has lost its clients, although only %s was killed", name, victim.name)
		}
	}
}

func (s *simulation) incarnations() map[string]uint64 {
	all := map[string]uint64{}
	s.c.Await(s.t, "the list of nodes", startWait, func(ctx context.Context) error {
		nodes, err := s.c.running(s.t).admin.Nodes(ctx)
		for _, n := range nodes {
			all[n.Name] = uint64(n.Incarnation)
		}
		return err
	})
	return all
}

func (s *simulation) logIfFailed() {
	if s.t.Failed() && showsLogs() {
		for _, n := range s.nodes {
			s.t.Logf("--- log of %s, its end ---\n%s", n.name, n.log.tail())
		}
	}
}
