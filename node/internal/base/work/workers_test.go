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
		run := func() (id uint64) {
			w.Go(func(goroutine uint64) {
				if id = goroutine; id != GoroutineID() {
					t.Errorf("the task runs on goroutine %d, and was told %d", GoroutineID(), id)
				}
			})
			synctest.Wait()
			return id
		}
		first := run()
		for range 10 {
			time.Sleep(idleFor * 3 / 4)
			if id := run(); id != first {
				t.Fatalf("a task got goroutine %d, although %d was idle", id, first)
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
			w.Go(func(uint64) {
				began <- struct{}{}
				<-goOn
			})
			<-began
		}
		w.Close()
		close(goOn) // the bubble fails if a worker stays
	})
}
