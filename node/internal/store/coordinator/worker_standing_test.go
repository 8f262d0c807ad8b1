package coordinator

import (
	"slices"
	"testing"

	"imroute/node/internal/store"
)

// The store tells only of the named jobs whether they have been cancelled.
func TestReservationNamesJobsThatCouldBeCancelled(t *testing.T) {
	before, within, after := job{At: 5, stored: 900}, job{At: 11, stored: 1000}, job{At: 12, stored: 1001}
	w := &Worker{jobs: []job{before, within, after}, ahead: 3, record: workRecord{standing: standing{after: 10, until: 1000}}}
	var next reservation
	w.reserveAheadLocked(&next)
	if want := []store.JobName{before.JobName, after.JobName}; next.Reserved != after.At || !slices.Equal(next.Messages, want) {
		t.Errorf("it reserves up to %d and names %v, want %v", next.Reserved, next.Messages, want)
	}
}
