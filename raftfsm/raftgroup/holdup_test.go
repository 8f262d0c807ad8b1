package raftgroup

import (
	"testing"
	"time"
)

func TestHoldup(t *testing.T) {
	for _, c := range []struct {
		name               string
		roundTrips, writes []time.Duration // in milliseconds, repeated
		want               bool
	}{
		{"a slow disk", []time.Duration{1}, []time.Duration{150}, true},
		{"a slow disk on a busy machine", []time.Duration{24, 5, 32, 57, 18, 92}, []time.Duration{150}, true},
		{"a somewhat slower disk", []time.Duration{2}, []time.Duration{15}, false},
		{"disks that are slow in turn", []time.Duration{1, 150, 1}, []time.Duration{150, 1, 1}, false},
		{"disks that are slow together", []time.Duration{1, 100, 100}, []time.Duration{20, 150, 150}, false},
	} {
		var h holdup
		got := false
		for i := range 1000 {
			roundTrip, write := c.roundTrips[i%len(c.roundTrips)], c.writes[i%len(c.writes)]
			h.note(roundTrip*time.Millisecond, max(roundTrip, write)*time.Millisecond)
			got = got || h.tooLong()
		}
		if got != c.want {
			t.Errorf("%s: hands over: %v, want %v", c.name, got, c.want)
		}
	}
}
