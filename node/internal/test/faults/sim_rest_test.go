package faults

import (
	"testing"
	"time"
)

// TestPacketsAtRest counts in virtual time what three nodes with a store and no client send each other.
func TestPacketsAtRest(t *testing.T) {
	const seconds, mostPerSecond = 20, 320 // about 255 are usual
	withTrips(t, func(r *trips) {
		before := r.net.Traffic()
		time.Sleep(seconds * time.Second)
		after := r.net.Traffic()
		packets := 0
		for i := range r.nodes {
			packets += after[i].Packets - before[i].Packets
		}
		r.t.Logf("%d packets per second", packets/seconds)
		if packets == 0 || packets > mostPerSecond*seconds {
			r.t.Errorf("want 1 to %d", mostPerSecond)
		}
	})
}
