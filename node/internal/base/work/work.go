// Package work runs goroutines that their owner waits for, and queues that need one only at times.
package work

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
)

// Group starts goroutines until its owner waits for them. The zero value is ready for many
// goroutines.
type Group struct {
	mu     sync.Mutex
	closed atomic.Bool // set under mu
	wg     sync.WaitGroup
}

// Go runs f on a new goroutine. After Wait was called, Go does nothing and returns false.
func (g *Group) Go(f func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed.Load() {
		return false
	}
	g.wg.Go(f)
	return true
}

// Run runs f on the caller's goroutine. After Wait was called, Run does nothing and returns false.
func (g *Group) Run(f func()) bool {
	g.mu.Lock()
	if g.closed.Load() {
		g.mu.Unlock()
		return false
	}
	g.wg.Add(1)
	g.mu.Unlock()
	defer g.wg.Done()
	f()
	return true
}

// Wait refuses new goroutines and new items of queues, and returns when all goroutines have ended.
func (g *Group) Wait() {
	g.mu.Lock()
	g.closed.Store(true)
	g.mu.Unlock()
	g.wg.Wait()
}

// ErrFull and ErrClosed are the errors of Queue.Add.
var ErrFull, ErrClosed = errors.New("queue is full"), errors.New("queue is closed")

// Queue passes items to Do, in order, on a goroutine that exists only while there are items. All
// fields are required. Several goroutines may use the queue.
type Queue[T any] struct {
	Group *Group
	Limit int       // items that may wait
	Batch int       // items that Do gets at most
	Do    func([]T) // may keep the slice

	mu      sync.Mutex
	waiting []T
	running bool
}

// Add appends an item and never blocks. It returns ErrFull, or ErrClosed after Group.Wait was
// called.
func (q *Queue[T]) Add(item T) error { return q.AddWithin(item, q.Limit) }

// AddWithin is Add with a lower limit, for items that must leave room for others.
func (q *Queue[T]) AddWithin(item T, limit int) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= limit {
		return ErrFull
	}
	if q.Group.closed.Load() || !q.running && !q.Group.Go(q.run) {
		return ErrClosed
	}
	q.running, q.waiting = true, append(q.waiting, item)
	return nil
}

func (q *Queue[T]) run() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 {
		items := q.takeLocked()
		q.mu.Unlock()
		q.Do(items)
		q.mu.Lock()
	}
	q.running, q.waiting = false, nil
}

// takeLocked returns the next batch. The waiting items share no array with it, or a queue that never runs empty would
// keep the items of earlier batches in memory, with all their payloads.
func (q *Queue[T]) takeLocked() []T {
	items := q.waiting
	if len(items) <= q.Batch {
		q.waiting = nil
		return slices.Clip(items)
	}
	q.waiting = items[q.Batch:]
	defer clear(items[:q.Batch])
	return slices.Clone(items[:q.Batch])
}

// Wake puts a token into c, which has capacity 1, unless one waits there already.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
