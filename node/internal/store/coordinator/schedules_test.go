package coordinator

import (
	"testing"
	"time"

	"imroute/node/internal/store"
)

func TestIdleScanWaitsForTheNextDueTime(t *testing.T) {
	var s dueScan
	start, queries := time.UnixMilli(1e12), 0
	queriesBetween := func(from, to time.Duration) int {
		queries = 0
		for d := from; d < to; d += scheduleTick {
			s.look(func(store.Query) (store.Reply, error) { queries++; return store.Reply{}, nil }, start.Add(d), false)
		}
		return queries
	}
	if n := queriesBetween(0, 20*time.Second); n != 2 {
		t.Errorf("%d queries of an empty store, want a short and a long look", n)
	}
	s.expect(start.Add(30 * time.Second).UnixMilli())
	if early, due := queriesBetween(20*time.Second, 30*time.Second), queriesBetween(30*time.Second, 31*time.Second); early != 0 || due != 1 {
		t.Errorf("%d queries before the due time, and %d at it", early, due)
	}
}

func TestFullStoreForgetsEndedSchedules(t *testing.T) {
	var s dueScan
	found := s.look(func(q store.Query) (store.Reply, error) {
		ranges := q.(store.AttributesQuery).Ranges
		if len(ranges) != 1 {
			t.Fatalf("the look reads %d ranges, want only that of the ended schedules", len(ranges))
		}
		return store.Reply{Attributes: [][]store.Attribute{{{Key: ranges[0].Keys.From}}}}, nil
	}, time.UnixMilli(1e12), true)
	if len(found.Cleanup) != 1 || found.Cleanup[0].Kind != store.ForgetSchedules {
		t.Errorf("the cleanup is %v", found.Cleanup)
	}
}
