package serve

import (
	"slices"
	"testing"
)

// TestCrowdEnds: memory is freed once for each crowd, and never while the crowd is arriving.
func TestCrowdEnds(t *testing.T) {
	var c crowd
	var ends []int
	for i, goroutines := range []int{60, 60, 3000, 9000, 8800, 8810, 8810, 9500, 9500, 100, 100, 5000, 5000} {
		if c.ended(goroutines, 0) {
			ends = append(ends, i)
		}
	}
	if !slices.Equal(ends, []int{5, 12}) {
		t.Errorf("crowds ended at the checks %v", ends)
	}
}

func TestBusyNodeFreesNothing(t *testing.T) {
	var c crowd
	var allocated uint64
	for range 10 {
		allocated += 3 << 20
		if c.ended(9000, allocated) {
			t.Fatal("a collection is forced on a busy node")
		}
	}
	if !c.ended(9000, allocated+1000) {
		t.Error("the memory stays although the node has become idle")
	}
}
