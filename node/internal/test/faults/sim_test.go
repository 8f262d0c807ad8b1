package faults

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/tier"
)

// TestSimulation runs whole clusters in this process: node.Node with Raft, QUIC mesh, bbolt
// store, gateway and admin API, and the SDK. Network and time are virtual, so leases, elections
// and time-outs cost no real time.
//
// A seed sets the faults, the clients' operations and the losses and delays of the network. Under
// node/internal/test/fixedorder, as in make sim, it also decides the order of goroutines and all random numbers.
//
// The flag -seeds sets the number of seeds (default 4, and 1 in the first tier), and -size the virtual seconds
// under faults for each (default 30, and 10 in the first tier).
//
// Under the race detector, the test runs only with -seeds. The detector itself may crash with virtual time
// (golang/go issue 78156). The suites of e2e find the same data races.
func TestSimulation(t *testing.T) {
	now := virtualClock(t)
	var seconds, seeds uint = 30, 4
	if !tier.RunsCI() {
		seconds, seeds = 10, 1
	}
	if raceEnabled { // ten times slower
		seconds = 12
		if *simSeeds == 0 {
			t.Skip("the race detector may crash in virtual time: make test runs this without it")
		}
	}
	length := time.Duration(sizeOr(seconds)) * time.Second
	simulateSeeds(t, seeds, func(t *testing.T, seed uint64) (*simulation, func() []Violation) {
		s := newSimulation(t, seed, now)
		return s, func() []Violation { return s.underRandomFaults(length, now) }
	})
}

// scenario makes the cluster of a seed. play starts it, and returns what it has found beside the history's checks.
type scenario func(t *testing.T, seed uint64) (s *simulation, play func() []Violation)

// simulateSeeds runs a scenario with so many consecutive seeds, unless the flag -seeds has another number.
func simulateSeeds(t *testing.T, seeds uint, run scenario) {
	seed := seed.Of(t)
	if simnet.Searched() {
		seeds = 1
	}
	count := int(cmp.Or(*simSeeds, seeds))
	total := simOutcome{results: map[wire.Code]int{}}
	began := time.Now()
	ran := 0
	// Stop at the first failing seed, so that its cause can be examined first.
	for ; ran < count && !t.Failed(); ran++ {
		simulate(t, seed+uint64(ran), run, &total)
	}
	t.Logf("seeds %d to %d: %v of virtual time in %v, %d operations; acknowledged sends: %v; done to clusters: %v", seed, seed+uint64(max(ran, 1)-1),
		total.virtual.Round(time.Second), time.Since(began).Round(time.Millisecond), total.operations, total.results, total.done)
}

// simulating lets one simulation run at a time.
var simulating sync.Mutex

// virtualClock changes the clock of this process permanently. Tests of real processes must share
// the system's clock with their nodes, so t waits until those have run. A subtest only waits for its
// parent, so that must be parallel too.
func virtualClock(t *testing.T) (now func() time.Duration) {
	t.Parallel()
	simulating.Lock()
	t.Cleanup(simulating.Unlock)
	return clock.UseRuntime()
}

// simOutcome sums up the results of several seeds.
type simOutcome struct {
	operations int
	virtual    time.Duration
	results    map[wire.Code]int
	done       int // number of faults, repairs and operator commands
}

// underRandomFaults is the scenario of TestSimulation.
func (s *simulation) underRandomFaults(length time.Duration, now func() time.Duration) []Violation {
	t, seed := s.t, s.seed
	if seed%2 == 1 { // a node without a back end takes other paths
		s.addBackEnd()
	}
	withMQTT := seed%3 != 0 // and so does one without MQTT
	if withMQTT {
		s.addMQTT()
	}
	s.begin()
	w := s.c.Load(t, LoadOptions{
		Pause: 150 * time.Millisecond, Clients: 8, Lookers: 3, Writers: 2, Quotas: true,
		MQTT: withMQTT, values: true, hoarder: true, club: true,
		chat: true, rivals: true, awaitSilence: seed%4 == 0, live: liveBroken,
	})
	rooms := usePrivateRooms(w)
	s.torment(length)
	s.note("faults are over")
	s.awaitWhole()
	w.AwaitServed(t, now(), startWait)
	s.agree()
	silent := w.judgeLive(t)
	broken, _ := w.things.judge(t)
	lost, _ := w.readBack(t)
	w.stop()
	return slices.Concat(lost, broken, silent, rooms.judge(t))
}

// simulate runs one seed and checks the result.
func simulate(t *testing.T, seed uint64, run scenario, total *simOutcome) {
	var s *simulation
	var e Evidence
	var lost []Violation
	defer useThreads(seed)()
	passed := t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
		tick, stop := simnet.Watch(t)
		defer stop()
		synctest.Test(t, func(t *testing.T) {
			var play func() []Violation
			s, play = run(t, seed) // it may let years pass
			go tick(t.Context())
			defer s.end()
			lost = play()
			var err error
			if e, err = s.evidence(); err != nil {
				t.Error(err)
			}
			total.virtual += s.since()
		})
		// The checkers run outside the bubble, because virtual time stands still while they
		// compute.
		found := append(Check(&e), lost...)
		for _, v := range found {
			t.Errorf("violation: %s", v)
		}
		if len(found) > 0 {
			keepEvidence(t, seed, &e)
		}
		for _, v := range s.wrong {
			t.Error(v)
		}
	})
	total.operations += e.operations(total.results)
	total.done += len(s.story)
	if !passed {
		var logs strings.Builder
		for _, n := range s.nodes {
			fmt.Fprintf(&logs, "--- log of %s, its end ---\n%s", n.name, n.log.tail())
		}
		if !showsLogs() {
			logs.Reset()
			logs.WriteString("(the flag -logs shows the nodes' logs)")
		}
		t.Errorf("IMROUTE_SEED=%d failed:\n%s\n%s", seed, strings.Join(s.story, "\n"), logs.String())
	}
}

// keepEvidence writes the evidence of a run to the folder that the flag -keep names.
func keepEvidence(t *testing.T, seed uint64, e *Evidence) {
	if *keepIn == "" {
		return
	}
	path := filepath.Join(*keepIn, fmt.Sprintf("seed-%d.json", seed))
	b, err := json.Marshal(e)
	if err == nil {
		err = os.WriteFile(path, b, 0o600)
	}
	t.Logf("the evidence is in %s (%v)", path, err)
}

// operations counts all operations, and adds the results of acknowledged sends to results.
func (e *Evidence) operations(results map[wire.Code]int) int {
	h := e.History
	count := len(h.Sends) + len(h.Lookups) + len(h.Kicks)
	for _, s := range h.SDKs {
		for _, st := range s.States {
			if st.Connected {
				count++
			}
		}
	}
	for _, s := range h.Sends {
		if s.Ack != wire.AckNone && !s.GivenUp {
			results[s.Code]++
		}
	}
	return count
}

// useThreads chooses the number of threads for a seed that runs in Go's own order. Goroutines in virtual time mostly
// wake each other, which costs a third more across threads. But only goroutines that really run at the same time
// interleave between any two instructions, so every fourth seed has two threads.
func useThreads(seed uint64) (restore func()) {
	threads := 1
	if seed%4 == 0 {
		threads = 2
	}
	before := runtime.GOMAXPROCS(threads)
	return func() { runtime.GOMAXPROCS(before) }
}
