package purge

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowSweepsTakeASmallShareOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const takes = 200 * time.Millisecond
		var sweeps atomic.Int64
		w := NewSweeper()
		w.Attach(func(*Set) {
			sweeps.Add(1)
			time.Sleep(takes)
		})
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		running.Go(func() { w.Run(ctx) })
		for seq := range uint64(600) {
			w.Add(Notice{User: "ann", With: "bob", Seq: seq + 1})
			time.Sleep(100 * time.Millisecond)
		}
		if n := sweeps.Load(); n < 10 || n > 20 {
			t.Errorf("%d sweeps of %v in a minute", n, takes)
		}
		for range 2 {
			began := time.Now()
			if _, err := w.Handle(ctx, 0, &Notice{User: "ann"}); err != nil || time.Since(began) > shortRest+2*takes {
				t.Errorf("the admin API has waited for %v: %v", time.Since(began), err)
			}
		}
	})
}
