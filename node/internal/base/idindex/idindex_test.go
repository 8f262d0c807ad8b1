package idindex

import (
	"fmt"
	"slices"
	"testing"

	"github.com/RaduBerinde/btreemap"

	"imroute/mesh/wire"
)

func TestWithPrefix(t *testing.T) {
	var x Index[int]
	x.Delete(wire.ClientID{ID: "a"}, 1)
	if got := x.WithPrefix("", ""); got != nil {
		t.Errorf("an empty index has %v", got)
	}
	for i, id := range []wire.ClientID{{ID: "a"}, {ID: "ab"}, {ID: "ab"}, {ID: "ab/c"}, {ID: "b"}, {Tenant: "t", ID: "ab"}, {Tenant: "tt", ID: "ab"}} {
		x.Add(id, wire.Epoch(i), i)
	}
	x.Add(wire.ClientID{ID: "abc"}, 1, -1)
	x.Delete(wire.ClientID{ID: "abc"}, 1) // before it is sorted in
	x.WithPrefix("", "")
	x.Delete(wire.ClientID{ID: "ab"}, 1) // and after that
	for of, want := range map[wire.ClientID][]int{{}: {0, 2, 3, 4}, {ID: "ab"}: {2, 3}, {ID: "c"}: nil, {Tenant: "t"}: {5}, {Tenant: "s"}: nil} {
		if got := x.WithPrefix(of.Tenant, of.ID); !slices.Equal(got, want) {
			t.Errorf("%+v: %v, want %v", of, got, want)
		}
	}
}

func TestOtherIDsAreNotVisited(t *testing.T) {
	compared := 0
	x := Index[int]{tree: btreemap.New[key, int](16, func(a, b key) int { compared++; return compare(a, b) })}
	for i := range 20_000 {
		x.Add(wire.ClientID{ID: fmt.Sprint("user-", i)}, 1, i)
	}
	for range 20_000/sortedAtOnce + 1 {
		if got := x.WithPrefix("", "user-1234"); len(got) != 11 {
			t.Fatalf("%d values while %d are unsorted", len(got), len(x.unsorted))
		}
	}
	compared = 0
	if got := x.WithPrefix("", "user-1234"); len(got) != 11 || compared > 100 || x.unsorted != nil {
		t.Errorf("%d values after %d comparisons, and %d are unsorted", len(got), compared, len(x.unsorted))
	}
}

// BenchmarkLogin is what a session costs the index of a node with 100,000 of them.
func BenchmarkLogin(b *testing.B) {
	var x Index[*int]
	ids := make([]wire.ClientID, 100_000)
	for i := range ids {
		ids[i].ID = fmt.Sprint("user-", i*7919%len(ids))
		x.Add(ids[i], 1, nil)
	}
	for i := 0; b.Loop(); i++ {
		x.Add(ids[i%len(ids)], 2, nil)
		x.Delete(ids[i%len(ids)], 2)
	}
}
