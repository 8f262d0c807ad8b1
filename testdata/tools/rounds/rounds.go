// Package rounds compares competitors on a machine whose speed varies. Every competitor has one turn in each round,
// and ratios are taken within a round, so a slow period affects both sides of a ratio alike.
package rounds

import (
	"math"
	"slices"
)

// Turn measures one competitor in one round. Rounds are numbered from 0.
type Turn[T any] func(round int) (T, error)

// Outcome has the measurements of a row, or the error that ended them.
type Outcome[T any] struct {
	Sides [][]T // by competitor, and then by round
	Err   error
}

// Run measures rows of competitors. The competitors of a row take their turns one after the other. Each round
// begins with the next row, and each row with its next competitor. A row that fails takes no further turns.
func Run[T any](count int, rows [][]Turn[T]) []Outcome[T] {
	outcomes := make([]Outcome[T], len(rows))
	for i, row := range rows {
		outcomes[i].Sides = make([][]T, len(row))
	}
	for round := range count {
		for i := range rows {
			row := (i + round) % len(rows)
			outcomes[row].addRound(round, rows[row])
		}
	}
	return outcomes
}

func (o *Outcome[T]) addRound(round int, turns []Turn[T]) {
	for i := 0; i < len(turns) && o.Err == nil; i++ {
		side := (i + round) % len(turns)
		var got T
		if got, o.Err = turns[side](round); o.Err == nil {
			o.Sides[side] = append(o.Sides[side], got)
		}
	}
}

// Summary is the median of some rounds, and the range that they give for it.
type Summary struct{ Median, Low, High float64 }

// risk is the accepted probability that the true median lies outside the range of a Summary.
const risk = 0.05

// Summarize takes at least one value. The range leaves out as many extreme values as risk allows: none of
// up to eight values, and the lowest and the highest of nine.
func Summarize(values []float64) Summary {
	sorted, n := slices.Sorted(slices.Values(values)), len(values)
	skip := outliers(n)
	return Summary{Median: (sorted[(n-1)/2] + sorted[n/2]) / 2, Low: sorted[skip], High: sorted[n-1-skip]}
}

// outliers applies the sign test: each value lies below the true median with a probability of one half.
func outliers(n int) int {
	exactly := math.Pow(0.5, float64(n)) // the probability that exactly skip values lie below the median
	atMost := exactly
	for skip := 0; ; skip++ {
		exactly *= float64(n-skip) / float64(skip+1)
		if atMost += exactly; 2*atMost > risk || skip >= (n-1)/2 {
			return skip
		}
	}
}

// Ratio summarizes a divided by b, round by round. The rounds agree on a difference if the range excludes 1.
func Ratio(a, b []float64) (s Summary, agreed bool) {
	ratios := make([]float64, len(a))
	for i := range a {
		ratios[i] = a[i] / b[i]
	}
	s = Summarize(ratios)
	return s, s.Low > 1 || s.High < 1
}
