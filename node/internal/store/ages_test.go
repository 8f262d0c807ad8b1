package store

import (
	"testing"
	"time"
)

func TestAges(t *testing.T) {
	const day, in1970 = 24 * time.Hour, 60 * 365
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, row := range map[string]struct {
		daysAgo []time.Duration
		want    At
	}{
		"rising":                 {[]time.Duration{50, 40, 20, 0}, 2},
		"behind for a while":     {[]time.Duration{50, 1, 400, 400, 400, 400, 0}, 1},
		"behind after a pause":   {[]time.Duration{50, 400, 0}, 1},
		"founded in 1970":        {[]time.Duration{in1970, in1970, 1}, 0},
		"in 1970 long ago":       {[]time.Duration{in1970, 40, in1970}, 2},
		"ahead long ago":         {[]time.Duration{50, -900, 40, 0}, 3},
		"ahead a short time ago": {[]time.Duration{50, -900, 0}, 1},
	} {
		var ages Ages
		var from At
		times := func(after At, visit func(At, time.Time) bool) error {
			from = after
			for at := after; int(at) < len(row.daysAgo) && visit(at+1, now.Add(-row.daysAgo[at]*day)); {
				at++
			}
			return nil
		}
		for _, wrong := range []time.Duration{0, -400 * day, 100 * day} { // a search at a wrong time leaves no trace
			_, _ = ages.OlderThan(30*day, now.Add(wrong), nil, times)
			if got, err := ages.OlderThan(30*day, now, nil, times); got != row.want || err != nil {
				t.Errorf("%s, after a search that was off by %v: %d, %v, want %d", name, wrong, got, err, row.want)
			}
		}
		if _, _ = ages.OlderThan(30*day, now.Add(time.Minute), nil, times); from != row.want {
			t.Errorf("%s: the next search begins after %d, want %d", name, from, row.want)
		}
	}
}
