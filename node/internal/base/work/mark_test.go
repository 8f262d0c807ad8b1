package work

import (
	"context"
	"runtime/pprof"
	"sync"
	"testing"
)

func TestMarkFollowsItsWork(t *testing.T) {
	var ours, other Mark
	expect := func(where string, marked, inRun bool) {
		if ours.OnCaller() != marked || other.OnCaller() || InRun() != inRun {
			t.Errorf("%s: marked %v, by another Mark %v, in Run %v", where, ours.OnCaller(), other.OnCaller(), InRun())
		}
	}
	var descend func(depth int)
	descend = func(depth int) {
		if depth == 0 {
			expect("deep in Run", true, true)
			return
		}
		descend(depth - 1)
	}
	var started sync.WaitGroup
	returned := make(chan struct{})
	expect("before Run", false, false)
	other.Run(func() {})
	ours.Run(func() {
		descend(300)
		started.Go(func() {
			<-returned
			started.Go(func() { expect("in a later goroutine", true, false) })
		})
		pprof.Do(t.Context(), pprof.Labels("a", "b"), func(context.Context) { expect("under other labels", false, true) })
	})
	close(returned)
	expect("after Run", false, false)
	started.Wait()
}
