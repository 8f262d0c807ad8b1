package api

import (
	"testing"
	"time"
)

func TestQuantilesOfAStep(t *testing.T) {
	bounds := []time.Duration{time.Millisecond, 2 * time.Millisecond, 4 * time.Millisecond}
	before := totals{took: []uint64{7, 0, 1, 0}}
	for _, c := range []struct {
		took     []uint64
		p50, p99 uint32
	}{
		{[]uint64{7, 0, 1, 0}, 0, 0},
		{[]uint64{7, 100, 1, 0}, 1500, 1990},
		{[]uint64{57, 0, 51, 0}, 1000, 3960},
		{[]uint64{7, 0, 1, 9}, 4000, 4000},
	} {
		took := totals{took: c.took}.since(before).Took
		if p50, p99 := quantileUS(bounds, took, 0.5), quantileUS(bounds, took, 0.99); p50 != c.p50 || p99 != c.p99 {
			t.Errorf("%v: %d and %d µs, want %d and %d", took, p50, p99, c.p50, c.p99)
		}
	}
}
