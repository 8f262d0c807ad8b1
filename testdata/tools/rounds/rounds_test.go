package rounds

import (
	"errors"
	"slices"
	"testing"
)

func TestRunRotatesRowsAndCompetitors(t *testing.T) {
	var order string
	turn := func(name string) Turn[int] {
		return func(round int) (int, error) {
			order += name
			return round, nil
		}
	}
	outcomes := Run(3, [][]Turn[int]{{turn("a"), turn("A")}, {turn("b")}, {turn("c"), turn("C")}})
	if want := "aAbcC" + "bCcAa" + "cCaAb"; order != want {
		t.Errorf("the order is %s, want %s", order, want)
	}
	if got := outcomes[2].Sides[1]; !slices.Equal(got, []int{0, 1, 2}) {
		t.Errorf("a competitor has the rounds %v", got)
	}
}

func TestFailureEndsOnlyItsRow(t *testing.T) {
	broken, calls := errors.New("broken"), 0
	fail := func(int) (int, error) {
		calls++
		return 0, broken
	}
	outcomes := Run(3, [][]Turn[int]{{fail, fail}, {func(int) (int, error) { return 1, nil }}})
	if calls != 1 || !errors.Is(outcomes[0].Err, broken) || outcomes[1].Err != nil || len(outcomes[1].Sides[0]) != 3 {
		t.Errorf("after %d failed turns: %+v", calls, outcomes)
	}
}

func TestRangeFollowsTheSignTest(t *testing.T) {
	for count, want := range map[int]Summary{1: {1, 1, 1}, 5: {3, 1, 5}, 8: {4.5, 1, 8}, 9: {5, 2, 8}, 20: {10.5, 6, 15}} {
		var values []float64
		for i := range count {
			values = append(values, float64(count-i))
		}
		if got := Summarize(values); got != want {
			t.Errorf("%d values: got %v, want %v", count, got, want)
		}
	}
}

func TestRatioIsTakenWithinEachRound(t *testing.T) {
	drifting := []float64{10, 40, 20, 80, 10}
	if s, agreed := Ratio([]float64{15, 60, 30, 120, 15}, drifting); !agreed || s != (Summary{1.5, 1.5, 1.5}) {
		t.Errorf("a steady lead on a drifting machine: %v, agreed: %t", s, agreed)
	}
	if s, agreed := Ratio([]float64{15, 60, 30, 120, 9}, drifting); agreed {
		t.Errorf("one round of five contradicts the others, and yet they agree on %v", s)
	}
}
