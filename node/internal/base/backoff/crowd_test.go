package backoff

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestCrowdSharesItsAttempts(t *testing.T) {
	for _, c := range []struct{ callers, perSecond int64 }{{1, 100}, {5, 500}, {200, 1000}, {1000, 1000}, {3000, 3000}} {
		synctest.Test(t, func(t *testing.T) {
			var crowd Crowd
			var attempts atomic.Int64
			var callers sync.WaitGroup
			began := time.Now()
			for i := range c.callers {
				callers.Go(func() {
					time.Sleep(time.Duration(i))
					for try := 0; time.Since(began) < 8*time.Second; try++ {
						if time.Since(began) >= 3*time.Second {
							attempts.Add(1)
						}
						crowd.Sleep(t.Context(), Every(10*time.Millisecond), try)
					}
				})
			}
			callers.Wait()
			if got := attempts.Load() / 5; got < c.perSecond*9/10 || got > c.perSecond*3/2 {
				t.Errorf("%d callers made %d attempts per second, want %d", c.callers, got, c.perSecond)
			}
		})
	}
}

func TestCrowdKeepsFirstPausesAndDeadlines(t *testing.T) {
	if got := Every(time.Millisecond).Among(100_000).Pause(0); got > time.Millisecond {
		t.Errorf("the first pause is %s", got)
	}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		new(Crowd).SleepWithin(t.Context(), Every(time.Hour), 0, time.Second)
		if took := time.Since(began); took > time.Second {
			t.Errorf("slept for %s", took)
		}
	})
}
