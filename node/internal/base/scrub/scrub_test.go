package scrub

import (
	"testing"
	"time"
)

func TestRestGrowsWithPassAndUptime(t *testing.T) {
	for _, c := range []struct{ pass, uptime, want time.Duration }{
		{0, time.Minute, minRest},
		{0, time.Hour, 2 * time.Minute},
		{0, 1000 * time.Hour, settledRest},
		{time.Hour, 0, 10 * time.Hour},
		{5 * time.Hour, 0, maxRest},
	} {
		if got := restAfter(c.pass, c.uptime); got != c.want {
			t.Errorf("%v: got %v", c, got)
		}
	}
}
