package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// shrinkWait is the time for one step of a candidate. Each candidate that still fails takes that long.
const shrinkWait = 5 * time.Second

// shrink returns the failure of a shorter scenario in which the same aspect differs, with its text.
// A busy machine can make a candidate fail by mistake, so the result must fail with the full wait too.
func (r *runner) shrink(ctx context.Context, s *script, failure Result) Result {
	failsAlike := func(result Result) bool { return result.aspect == failure.aspect }
	bounded, cancel := context.WithTimeout(ctx, r.cfg.Shrink)
	defer cancel()
	end := slices.IndexFunc(s.steps, func(st step) bool { return st.line == failure.line })
	withCheck := func(steps []step) *script { return s.with(append(slices.Clone(steps), s.steps[end])) }
	wait := shrinkWait
	if withCheck(s.steps[:end]).has("kill") {
		wait += 2 * shortLease
	}
	shrunk := withCheck(minimize(s.steps[:end], func(steps []step) bool {
		return bounded.Err() == nil && failsAlike(r.run(bounded, withCheck(steps), min(wait, r.cfg.Wait))) && bounded.Err() == nil
	}))
	if again := r.run(ctx, shrunk, r.cfg.Wait); failsAlike(again) {
		failure = again
	} else {
		shrunk = s.with(s.steps[:end+1])
	}
	failure.Err = fmt.Errorf("%w\n\n# %d of the %d steps of %s. Save them, and run them with -file.\n%s",
		failure.Err, len(shrunk.steps), len(s.steps), s.name, shrunk)
	return failure
}

// minimize removes ever smaller runs of items, as long as the rest fails. To wait less, it tries all
// runs of one size in parallel, and then removes as many of the unnecessary ones together as it can.
func minimize[T any](items []T, fails func([]T) bool) []T {
	for size := max(1, len(items)/8); ; size = max(1, size/2) {
		runs := slices.Collect(slices.Chunk(items, size))
		without := func(removed ...int) (rest []T) {
			for i, run := range runs {
				if !slices.Contains(removed, i) {
					rest = append(rest, run...)
				}
			}
			return rest
		}
		unnecessary := indicesWhere(len(runs), func(i int) bool { return fails(without(i)) })
		together := indicesWhere(len(unnecessary), func(i int) bool { return i == 0 || fails(without(unnecessary[:i+1]...)) })
		if len(together) > 0 {
			items = without(unnecessary[:slices.Max(together)+1]...)
		} else if size == 1 {
			return items
		}
	}
}

// indicesWhere calls holds for each index below n, in parallel.
func indicesWhere(n int, holds func(int) bool) []int {
	indices := slices.Repeat([]int{-1}, n)
	var calls errgroup.Group
	calls.SetLimit(parallel)
	for i := range n {
		calls.Go(func() error {
			if holds(i) {
				indices[i] = i
			}
			return nil
		})
	}
	_ = calls.Wait() // no call fails
	return slices.DeleteFunc(indices, func(i int) bool { return i < 0 })
}

// with returns a script of other steps. Their lines are counted as in its text after one line of comment.
func (s *script) with(steps []step) *script {
	other := *s
	other.steps = slices.Clone(steps)
	for i := range other.steps {
		other.steps[i].line = len(s.needs) + i + 2
	}
	return &other
}

func (s *script) String() string {
	var text strings.Builder
	for _, need := range s.needs {
		fmt.Fprintln(&text, "needs", need)
	}
	for _, st := range s.steps {
		fmt.Fprintln(&text, st.text)
	}
	return text.String()
}
