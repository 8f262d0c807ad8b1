package coordinator

import (
	"testing"

	"imroute/node/internal/store"
)

func TestSkippedJobCountsNoAttemptAtEarlierOnes(t *testing.T) {
	w := &Worker{}
	w.addLocked(job{At: 1, stored: 1000})
	w.addLocked(job{At: 2, skipped: true})
	if past := w.pastLocked(w.jobs[0]); past.Attempts != 0 {
		t.Errorf("the first job has had %d attempts", past.Attempts)
	}
}

// The Reader takes the text out of a job that it has read before a deletion.
func TestDeletionDuringRoundFinishesNoJob(t *testing.T) {
	sender := store.Address{Name: "ann"}
	w := &Worker{r: &Reader{behind: true}, jobs: []job{{At: 1}}, lastSent: 1, phase: running}
	w.removedLocked(sender, 7, true)
	w.addLocked(job{At: 2, With: sender, Seq: 7, skipped: true})
	w.jobs, w.phase = w.jobs[1:], waiting
	if w.passSkippedLocked(); !w.outdated || len(w.record.outcomes) > 0 {
		t.Errorf("the round is outdated: %v; it has finished %v", w.outdated, w.record.outcomes)
	}
}
