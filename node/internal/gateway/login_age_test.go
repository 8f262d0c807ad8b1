package gateway

import (
	"math"
	"testing"
	"time"
)

func TestDelayOfAFrame(t *testing.T) {
	const ms = time.Millisecond
	var way transit
	for _, c := range []struct {
		what          string
		sent          uint64
		arrived, want time.Duration
	}{
		{"the first", 5000, 70 * ms, 0},
		{"a faster one", 6000, 1020 * ms, 0},
		{"one that a slower clock explains", 16000, 11029 * ms, 0},
		{"one that has waited", 17000, 14030 * ms, 2000 * ms},
		{"the next in that queue", 18000, 14031 * ms, 1000 * ms},
		{"after the wait", 19100, 14129 * ms, 0},
		{"after the holder's clock has stood still", 20100, 20130 * ms, 5000 * ms},
		{"half a minute later", 50100, 50130 * ms, 0},
		{"from then on", 51100, 51130 * ms, 0},
		{"no time at all", math.MaxUint64 / 2, 52000 * ms, 0},
	} {
		if got := way.delayOf(c.sent, c.arrived); got != c.want {
			t.Errorf("%s: %v, want %v", c.what, got, c.want)
		}
	}
}
