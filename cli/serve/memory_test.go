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
		if c.ended(goroutines) {
			ends = append(ends, i)
		}
	}
	if !slices.Equal(ends, []int{5, 12}) {
		t.Errorf("crowds ended at the checks %v", ends)
	}
}
