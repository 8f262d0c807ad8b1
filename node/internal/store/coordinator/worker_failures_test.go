package coordinator

import (
	"testing"

	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
)

func TestDeathsBlockAJobOnlyOnceAnOperatorCanResolveIt(t *testing.T) {
	for level, want := range map[uint32]bool{raftfsm.ProgramFeatureLevel - 1: false, raftfsm.ProgramFeatureLevel: true} {
		w := &Worker{
			r: &Reader{k: &Coordinator{cfg: atLevel(t, level)}}, terms: WorkTerms{MaxAttempts: handover.NoAttemptLimit},
			jobs: []job{{At: 1}}, suspect: suspicion{alone: true},
		}
		for range store.MaxDeathsAlone {
			w.past.add(w.deathLocked())
		}
		if blocked := w.past.failureOf(1).IsBlocked(); blocked != want {
			t.Errorf("at level %d, the job is blocked: %v", level, blocked)
		}
	}
}
