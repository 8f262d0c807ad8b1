package backoff

import (
	"math"
	"testing"
	"time"
)

func TestPause(t *testing.T) {
	const ms = time.Millisecond
	always := func(r float64) func() float64 { return func() float64 { return r } }
	for _, c := range []struct {
		name   string
		policy Policy
		want   map[int]time.Duration // by try
	}{
		{
			"doubles up to the limit",
			Policy{First: 10 * ms, Max: 50 * ms},
			map[int]time.Duration{0: 10 * ms, 1: 20 * ms, 2: 40 * ms, 3: 50 * ms, 63: 50 * ms, math.MaxInt: 50 * ms},
		},
		{"starts above the limit", Policy{First: 80 * ms, Max: 50 * ms}, map[int]time.Duration{0: 50 * ms}},
		{"does not overflow", Policy{First: time.Hour, Max: math.MaxInt64}, map[int]time.Duration{1: 2 * time.Hour, 40: math.MaxInt64}},
		{"below, least", Policy{8 * ms, 16 * ms, Below, always(0)}, map[int]time.Duration{0: 4 * ms, 9: 8 * ms}},
		{"below", Policy{8 * ms, 16 * ms, Below, always(0.75)}, map[int]time.Duration{0: 7 * ms, 9: 14 * ms}},
		{"around, least", Policy{8 * ms, 16 * ms, Around, always(0)}, map[int]time.Duration{0: 4 * ms, 9: 8 * ms}},
		{"around", Policy{8 * ms, 16 * ms, Around, always(0.75)}, map[int]time.Duration{0: 10 * ms, 9: 20 * ms}},
	} {
		for try, want := range c.want {
			if got := c.policy.Pause(try); got != want {
				t.Errorf("%s: pause %d is %v, want %v", c.name, try, got, want)
			}
		}
	}
}

func TestJitterIsRandomByDefault(t *testing.T) {
	p := Policy{First: time.Hour, Max: time.Hour, Jitter: Below}
	seen := map[time.Duration]bool{}
	for range 100 {
		d := p.Pause(0)
		if d < time.Hour/2 || d > time.Hour {
			t.Fatalf("a pause of %v, want half an hour to an hour", d)
		}
		seen[d] = true
	}
	if len(seen) == 1 {
		t.Error("all pauses are the same")
	}
}
