package mqttstate

import (
	"slices"
	"testing"
)

func TestBroadcastsHaveTheirOwnBatches(t *testing.T) {
	narrow := Reach{Name: "one", Entries: 1}
	fleet := Reach{Name: "fleet", Entries: 100_000}
	plant := Reach{Name: "plant", Entries: 2 * broadcastEntries}
	left := slices.Concat([]Reach{narrow, narrow}, slices.Repeat([]Reach{fleet}, 12), []Reach{narrow, fleet, plant, plant})
	var sizes []int
	for len(left) > 0 {
		n := Fitting(len(left), func(i int) Reach { return left[i] })
		sizes, left = append(sizes, n), left[n:]
	}
	if want := []int{2, 10, 2, 1, 1, 1, 1}; !slices.Equal(sizes, want) {
		t.Errorf("batches of %v ops, want %v", sizes, want)
	}
}
