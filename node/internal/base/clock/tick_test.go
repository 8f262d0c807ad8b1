package clock

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTicksShareTheirMoments(t *testing.T) {
	const period = 250 * time.Millisecond
	for _, late := range []time.Duration{0, 1, period / 3, period - 1} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now() // midnight
			time.Sleep(late)
			if !Tick(t.Context(), period) || time.Since(began) != period {
				t.Errorf("a wait from %v ended at %v, want %v", late, time.Since(began), period)
			}
		})
	}
}
