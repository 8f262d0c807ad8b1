package admission

import (
	"context"
	"sync"
	"time"
)

// Limits of the steps that wait.
const (
	// window is how many steps of one session may be decided on at a time.
	window = 32

	sessionBytes = 8 << 20
	nodeBytes    = 128 << 20
	stepBytes    = 1 << 10 // that a step takes besides Step.Bytes
)

// Step is a frame of a session.
type Step struct {
	Bytes int // beyond a small frame with one name
	// Urgent steps have space when others have none, because a client cannot repeat all frames.
	Urgent bool
	// Ask gets the decision, on a goroutine of its own. Nil: the step only waits for its turn.
	Ask func(context.Context)
	// Run carries the frame out, after Ask and after the Run of all earlier steps.
	Run func()
	// Drop takes the place of Run if the session may no longer act. It may be nil.
	Drop func()

	decided chan struct{} // closed when Ask has returned; nil without Ask
}

// Queue carries out the steps of one session in their order. It has goroutines only while steps
// wait. One goroutine may call its methods.
type Queue struct {
	h      *Hooks
	mayAct func() bool
	ctx    context.Context // of the decisions
	cancel context.CancelFunc
	wg     sync.WaitGroup

	turn sync.Mutex // held while a step runs

	mu    sync.Mutex
	steps []*Step // the first one stays until it has run
	bytes int
}

// NewQueue returns an empty queue, which must be closed. mayAct is asked before each step. Once it
// returns false, all steps are dropped.
func (h *Hooks) NewQueue(mayAct func() bool) *Queue {
	q := &Queue{h: h, mayAct: mayAct}
	q.ctx, q.cancel = context.WithCancel(context.Background())
	return q
}

// Idle reports whether all steps have run. The caller may then carry out a frame itself. q may be nil.
func (q *Queue) Idle() bool {
	if q == nil {
		return true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.steps) == 0
}

// Add appends a step, or returns false if there is no space. It does not block.
func (q *Queue) Add(s *Step) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	s.Bytes += stepBytes
	if !q.fitsLocked(s) {
		return false
	}
	q.bytes += s.Bytes
	q.h.waiting.Add(int64(s.Bytes))
	q.steps = append(q.steps, s)
	if len(q.steps) <= window {
		q.askLocked(s)
	}
	if len(q.steps) == 1 {
		q.wg.Go(func() { q.run(s) })
	}
	return true
}

func (q *Queue) fitsLocked(s *Step) bool {
	session, node := q.bytes+s.Bytes, q.h.waiting.Load()+int64(s.Bytes)
	if s.Urgent {
		return session <= 2*sessionBytes && node <= 2*nodeBytes
	}
	return (session <= sessionBytes || len(q.steps) == 0) && node <= nodeBytes
}

func (q *Queue) askLocked(s *Step) {
	if s.Ask == nil {
		return
	}
	s.decided = make(chan struct{})
	q.wg.Go(func() {
		defer close(s.decided)
		s.Ask(q.ctx)
	})
}

func (q *Queue) run(first *Step) {
	for s := first; s != nil; s = q.next() {
		if s.decided != nil {
			<-s.decided
		}
		if !q.mayAct() {
			q.cancel()
		}
		if q.ctx.Err() == nil {
			q.Between(s.Run)
		} else if s.Drop != nil {
			s.Drop()
		}
	}
}

// next removes the first step, and returns the one after it or nil.
func (q *Queue) next() *Step {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes -= q.steps[0].Bytes
	q.h.waiting.Add(-int64(q.steps[0].Bytes))
	q.steps[0] = nil
	q.steps = q.steps[1:]
	if len(q.steps) == 0 {
		q.steps = nil
		return nil
	}
	if len(q.steps) >= window && q.ctx.Err() == nil {
		q.askLocked(q.steps[window-1])
	}
	return q.steps[0]
}

// Between calls f while no step runs. q may be nil.
func (q *Queue) Between(f func()) {
	if q != nil {
		q.turn.Lock()
		defer q.turn.Unlock()
	}
	f()
}

// Close drops the steps that have not run after grace, and returns when all goroutines have ended.
func (q *Queue) Close(grace time.Duration) {
	defer q.cancel()
	if grace <= 0 {
		q.cancel()
	}
	timer := time.AfterFunc(grace, q.cancel)
	defer timer.Stop()
	q.wg.Wait()
}
