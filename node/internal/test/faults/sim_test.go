package faults

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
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
//	IMROUTE_SIM_SEED=7      only this seed
//	IMROUTE_SIM_SEEDS=500   number of seeds, starting at IMROUTE_SEED; default 4, and 1 in the quick suite
//	IMROUTE_SIM_SECONDS=60  virtual time under faults for each seed; default 30, with race detector 12
//
// Under the race detector, the test runs only if one of these variables is set. The detector
// itself may crash with virtual time (golang/go issue 78156). The suites of e2e find the
// same data races.
func TestSimulation(t *testing.T) {
	now := virtualClock(t)
	length, seeds := 30.0, 4.0
	if !tier.RunsCI() {
		length, seeds = 10, 1
	}
	if raceEnabled { // ten times slower
		length = 12
		if os.Getenv("IMROUTE_SIM_SEED")+os.Getenv("IMROUTE_SIM_SEEDS") == "" {
			t.Skip("the race detector may crash in virtual time: make test runs this without it")
		}
	}
	seconds := envFloat(t, "IMROUTE_SIM_SECONDS", length)
	simulateSeeds(t, seeds, func(t *testing.T, seed uint64) (*simulation, func() []Violation) {
		s := newSimulation(t, seed, now)
		return s, func() []Violation { return s.underRandomFaults(time.Duration(seconds*float64(time.Second)), now) }
	})
}

// scenario makes the cluster of a seed. play starts it, and returns what it has found beside the history's checks.
type scenario func(t *testing.T, seed uint64) (s *simulation, play func() []Violation)

// simulateSeeds runs a scenario with the seeds that the environment asks for, or with so many.
func simulateSeeds(t *testing.T, seeds float64, run scenario) {
	seed := seed.Of(t)
	if v := os.Getenv("IMROUTE_SIM_SEED"); v != "" {
		var err error
		if seed, err = strconv.ParseUint(v, 10, 64); err != nil {
			t.Fatalf("IMROUTE_SIM_SEED %q: %v", v, err)
		}
		seeds = 1
	}
	if simnet.Searched() {
		seeds = 1
	}
	count := int(envFloat(t, "IMROUTE_SIM_SEEDS", seeds))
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
		if os.Getenv("IMROUTE_SIM_LOG") == "" {
			logs.Reset()
			logs.WriteString("(IMROUTE_SIM_LOG=1 shows the nodes' logs)")
		}
		t.Errorf("IMROUTE_SIM_SEED=%d failed:\n%s\n%s", seed, strings.Join(s.story, "\n"), logs.String())
	}
}

// keepEvidence writes the evidence of a run to the folder that IMROUTE_SIM_KEEP names.
func keepEvidence(t *testing.T, seed uint64, e *Evidence) {
	dir := os.Getenv("IMROUTE_SIM_KEEP")
	if dir == "" {
		return
	}
	path := filepath.Join(dir, fmt.Sprintf("seed-%d.json", seed))
	b, err := json.Marshal(e)
	if err == nil {
		err = os.WriteFile(path, b, 0o600)
	}
	t.Logf("the evidence is in %s (%v)", path, err)
}

func envFloat(t *testing.T, name string, otherwise float64) float64 {
	v := os.Getenv(name)
	if v == "" {
		return otherwise
	}
	f, err := strconv.ParseFloat(v, 64)
	if err != nil || f <= 0 {
		t.Fatalf("%s is %q: want a positive number", name, v)
	}
	return f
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
