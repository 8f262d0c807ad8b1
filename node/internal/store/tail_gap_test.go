package store

import (
	"testing"
	"time"
)

func TestDeletedJobLeavesGapInTail(t *testing.T) {
	var tail Tail
	now := time.Now()
	tail.Add([]Change{{At: 1, Time: now, Kind: Send, Queueing: &Queueing{}}, {At: 2, Time: now, Kind: Read}})
	tail.Erase(1, true)
	tail.Erase(2, true)
	if job, mark := tail.Find(1), tail.Find(2); !IsGap(job) || IsGap(mark) {
		t.Errorf("the job is a gap: %v; the read mark is one: %v", IsGap(job), IsGap(mark))
	}
}
