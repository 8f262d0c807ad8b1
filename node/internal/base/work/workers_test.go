package work

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkersStayWhileTasksCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Workers
		defer w.Close()
		run := func() (worker chan struct{}) {
			w.Go(func() {})
			synctest.Wait()
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.idle[len(w.idle)-1]
		}
		first := run()
		for range 10 {
			time.Sleep(idleFor * 3 / 4)
			if run() != first {
				t.Fatal("a task got a new worker, although one was idle")
			}
		}
		time.Sleep(2*idleFor + time.Millisecond)
		if run() == first {
			t.Error("an idle worker has not ended")
		}
	})
}

func TestNoTaskWaitsForAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Workers
		began, goOn := make(chan struct{}), make(chan struct{})
		for range 100 {
			w.Go(func() {
				began <- struct{}{}
				<-goOn
			})
			<-began
		}
		w.Close()
		close(goOn) // the bubble fails if a worker stays
	})
}
