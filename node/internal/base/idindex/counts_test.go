package idindex

import (
	"slices"
	"testing"

	"imroute/mesh/wire"
)

func TestCountsFollowChanges(t *testing.T) {
	var x Index[int]
	prefixes := []wire.ClientID{{ID: "a"}, {ID: "ab"}}
	want := func(counts ...int) {
		t.Helper()
		if got := x.Counts(prefixes); !slices.Equal(got, counts) {
			t.Errorf("%v: %v, want %v", prefixes, got, counts)
		}
	}
	x.Add(wire.ClientID{ID: "a"}, 1, 0)
	x.Add(wire.ClientID{ID: "abc"}, 1, 0)
	x.WithPrefix("", "") // sorts these two in
	x.Add(wire.ClientID{ID: "ac"}, 1, 0)
	want(2, 1)
	x.Add(wire.ClientID{ID: "ab"}, 1, 0)
	x.Add(wire.ClientID{Tenant: "t", ID: "ab"}, 1, 0)
	for _, id := range []string{"a", "ac", "ac", "ad"} {
		x.Delete(wire.ClientID{ID: id}, 1)
	}
	want(0, 2)
	prefixes = prefixes[:1]
	want(2)

	x.unsorted, x.tree = nil, nil // a call with the same prefixes does not look at the values
	want(2)
}
