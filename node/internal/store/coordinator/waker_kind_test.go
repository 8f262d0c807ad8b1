package coordinator

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
)

type emptyStore struct{ store.Storage }

type oneInstance struct{ Starter }

func (oneInstance) NewestInstance(string) wire.Epoch { return 1 }
func (oneInstance) Syncs(string) bool                { return true }

func TestWakerLooksAtRoutesOnlyAfterAChange(t *testing.T) {
	applied, lookups, isHeld := uint64(1), 0, true
	held := func(string) bool { lookups++; return isHeld }
	w := newKindWaker("job-", emptyStore{}, oneInstance{}, held, func() uint64 { return applied }, time.Now)
	w.rescan = false
	w.add("job-1")
	review := func(wantLookups, wantDue int) {
		t.Helper()
		if err := w.review(t.Context()); err != nil || lookups != wantLookups || len(w.due) != wantDue {
			t.Fatalf("%d lookups and %d due ids, want %d and %d: %v", lookups, len(w.due), wantLookups, wantDue, err)
		}
	}
	review(1, 0)
	review(1, 0)
	applied, isHeld = 2, false
	review(2, 1)
}

func TestWakerLooksAgainDuringALongPause(t *testing.T) {
	w := newKindWaker("job-", emptyStore{}, oneInstance{}, nil, nil, time.Now)
	s := w.add("job-1")
	w.settle(wakeResult{id: "job-1", pause: blockedPause})
	if wait := s.until - clock.Now(); wait <= 0 || wait > time.Minute {
		t.Errorf("the next look is in %v", wait)
	}
}
