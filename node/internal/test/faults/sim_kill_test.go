package faults

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/tier"
)

// TestSimulatedKills kills the leader again and again in virtual time, with the timings of an
// ordinary node. Each time, all clients must be served again within the promised time. A busy
// machine does not matter here, so a rare slow election cannot hide behind one.
//
// The flag -size counts kills.
func TestSimulatedKills(t *testing.T) {
	tier.CI(t, "ten simulated failovers")
	now := virtualClock(t)
	if raceEnabled && *size == 0 {
		t.Skip("the race detector may crash in virtual time: make test-ci runs this without it")
	}
	kills, seed := sizeOr(10), seed.Of(t)
	pauses := rand.New(rand.NewPCG(seed, 0))
	var took []time.Duration
	simnet.Run(t, func(t *testing.T) {
		s := newSimulation(t, seed, now)
		s.c.Timings = DefaultTimings()
		defer s.end()
		s.begin()
		w := s.c.Load(t, LoadOptions{Pause: 150 * time.Millisecond, Clients: 8, Lookers: 3})
		for range kills {
			leader := s.leader()
			if leader == nil {
				t.Fatal("no leader")
			}
			since := now()
			leader.crash()
			took = append(took, w.AwaitServed(t, since, recoverWait))
			if last := took[len(took)-1]; last > servedLeader(s.c.Timings) {
				t.Errorf("served again after %v, promised within %v; end of the nodes' logs:", last, servedLeader(s.c.Timings))
				for _, n := range s.nodes {
					t.Logf("%s:\n%s", n.name, n.log.tail())
				}
				break
			}
			s.awaitWhole()
			s.passes(time.Duration(pauses.Int64N(int64(3*time.Second))), time.Now().Add(time.Hour))
		}
		w.stop()
	})
	slices.Sort(took)
	t.Logf("%d kills of the leader: served again after %v in the median, %v at worst", len(took), took[len(took)/2], took[len(took)-1])
}
