package work

import (
	"slices"
	"sync"
	"time"
)

// idleFor is how long a worker waits for its next task at least. It ends within twice that time.
const idleFor = time.Second

// Workers runs short tasks on goroutines that stay while tasks keep coming. A new goroutine for each task would
// spend much of its time on growing its stack. No task waits for another one, so the caller must bound their number.
// The zero value is ready, and all methods are safe for concurrent use.
//
// A worker goes on with the next task, so a burst of short tasks wakes few goroutines. Invariant: while a task waits,
// a worker is on its way that has not begun one. That worker calls the next one before it begins.
type Workers struct {
	mu      sync.Mutex
	tasks   []func() // those from next on are waiting
	next    int
	called  bool            // a worker is on its way
	idle    []chan struct{} // the one that has waited longest comes first
	unused  int             // so many of idle have had no task since the last sweep
	sweeper *time.Timer     // nil: no worker is idle
	closed  bool
}

// Go runs a task on a goroutine that does nothing else meanwhile.
func (w *Workers) Go(task func()) {
	w.mu.Lock()
	w.tasks = append(w.tasks, task)
	w.unlockAndCall()
}

// unlockAndCall calls a worker if a task waits and none is on its way.
func (w *Workers) unlockAndCall() {
	if w.called || w.next == len(w.tasks) {
		w.mu.Unlock()
		return
	}
	w.called = true
	last := len(w.idle) - 1
	if last < 0 {
		w.mu.Unlock()
		go w.work()
		return
	}
	worker := w.idle[last]
	w.idle, w.unused = w.idle[:last], min(w.unused, last)
	w.mu.Unlock()
	worker <- struct{}{}
}

func (w *Workers) work() {
	calls := make(chan struct{}, 1)
	for goesOn := true; goesOn; _, goesOn = <-calls {
		w.mu.Lock()
		w.called = false
		for w.next < len(w.tasks) {
			task := w.takeLocked()
			w.unlockAndCall()
			task()
			w.mu.Lock()
		}
		w.restLocked(calls)
		w.mu.Unlock()
	}
}

func (w *Workers) takeLocked() func() {
	task := w.tasks[w.next]
	if w.next++; w.next > len(w.tasks)/2 { // one copy for many tasks
		w.tasks, w.next = slices.Delete(w.tasks, 0, w.next), 0
	}
	return task
}

// restLocked lets a worker wait for its next call, or end.
func (w *Workers) restLocked(worker chan struct{}) {
	if w.closed {
		close(worker)
		return
	}
	w.idle = append(w.idle, worker)
	if w.sweeper == nil {
		w.sweeper = time.AfterFunc(idleFor, w.sweep)
	}
}

func (w *Workers) sweep() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.endLocked(w.unused)
	if w.unused = len(w.idle); w.unused > 0 {
		w.sweeper.Reset(idleFor)
	} else {
		w.idle, w.sweeper = nil, nil
	}
}

func (w *Workers) endLocked(oldest int) {
	for _, worker := range w.idle[:oldest] {
		close(worker)
	}
	w.idle = slices.Delete(w.idle, 0, oldest)
}

// Close ends the idle workers. All others, and those of later tasks, end with their task.
func (w *Workers) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.endLocked(len(w.idle))
	w.closed, w.unused = true, 0
	if w.sweeper != nil {
		w.sweeper.Stop()
	}
}
