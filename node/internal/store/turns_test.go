package store

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestCrowdFinishesWhatItBegins: all requests have the same deadline, and most of them cannot meet it.
func TestCrowdFinishesWhatItBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const work, timeout = 700 * time.Millisecond, 5 * time.Second
		turns := make(Turns, 3)
		var begun, finished atomic.Int64
		var crowd sync.WaitGroup
		for range 100 {
			crowd.Go(func() {
				ctx, release, err := turns.TakeWithin(t.Context(), timeout)
				if err != nil {
					return
				}
				defer release()
				begun.Add(1)
				select {
				case <-time.After(work):
					finished.Add(1)
				case <-ctx.Done():
				}
			})
		}
		crowd.Wait()
		if want := int64(3 * (timeout/work + 1)); begun.Load() != want || finished.Load() != want || len(turns) != 0 {
			t.Errorf("%d requests began and %d finished, want %d; %d turns are taken", begun.Load(), finished.Load(), want, len(turns))
		}
	})
}

func TestTurnEndsWithItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := make(Turns, 1)
		release, _ := turns.Take(t.Context())
		time.AfterFunc(time.Second, release)
		caller, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ctx, done, err := turns.TakeWithin(caller, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		defer done()
		if deadline, _ := ctx.Deadline(); time.Until(deadline) != time.Minute-time.Second {
			t.Errorf("%v are left", time.Until(deadline))
		}
		cancel()
		if synctest.Wait(); ctx.Err() == nil {
			t.Error("the work continues")
		}
	})
}
