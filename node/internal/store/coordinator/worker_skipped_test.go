package coordinator

import "testing"

func TestSkippedJobCountsNoAttemptAtEarlierOnes(t *testing.T) {
	w := &Worker{}
	w.addLocked(job{At: 1, stored: 1000})
	w.addLocked(job{At: 2, skipped: true})
	if past := w.pastLocked(w.jobs[0]); past.Attempts != 0 {
		t.Errorf("the first job has had %d attempts", past.Attempts)
	}
}
