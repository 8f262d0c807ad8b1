package gateway

import (
	"container/heap"
	"sync"
	"time"
)

// This file keeps many timers behind one timer of the runtime.
//
// Whenever a timer that was reset is due, the runtime visits all timers of that processor. QUIC resets its
// timers with each packet, so a timer for each connection would make packets dearer with each connection.

// alarmClock has the timers. The zero value is ready. Several goroutines may use it and its timers.
type alarmClock struct {
	mu      sync.Mutex
	pending alarmQueue
	next    *time.Timer // fires for pending[0], or earlier
}

// Timer behaves like the result of time.AfterFunc.
type alarm struct {
	clock *alarmClock
	f     func()
	at    time.Time
	place int // in Clock.pending; -1: none
}

// AfterFunc calls f on a goroutine of its own once d is over.
func (c *alarmClock) AfterFunc(d time.Duration, f func()) *alarm {
	t := &alarm{clock: c, f: f, place: -1}
	t.Reset(d)
	return t
}

// Reset makes t fire once d is over, and reports whether t was pending.
func (t *alarm) Reset(d time.Duration) bool {
	c := t.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	was := t.removeLocked()
	t.at = time.Now().Add(d)
	heap.Push(&c.pending, t)
	switch {
	case c.next == nil:
		c.next = time.AfterFunc(d, c.fire)
	case t.place == 0:
		c.next.Reset(d)
	}
	return was
}

// Stop keeps t from firing, and reports whether t was pending.
func (t *alarm) Stop() bool {
	c := t.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	was := t.removeLocked()
	if len(c.pending) == 0 {
		c.next.Stop()
	}
	return was
}

func (t *alarm) removeLocked() bool {
	if t.place < 0 {
		return false
	}
	heap.Remove(&t.clock.pending, t.place)
	return true
}

func (c *alarmClock) fire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.pending) > 0 {
		first := c.pending[0]
		if wait := time.Until(first.at); wait > 0 {
			c.next.Reset(wait)
			return
		}
		first.removeLocked()
		go first.f()
	}
}

// alarmQueue implements heap.Interface, with the earliest timer first.
type alarmQueue []*alarm

func (q alarmQueue) Len() int           { return len(q) }
func (q alarmQueue) Less(i, j int) bool { return q[i].at.Before(q[j].at) }

func (q alarmQueue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].place, q[j].place = i, j
}

func (q *alarmQueue) Push(x any) {
	t := x.(*alarm)
	t.place = len(*q)
	*q = append(*q, t)
}

func (q *alarmQueue) Pop() any {
	last := len(*q) - 1
	t := (*q)[last]
	(*q)[last], t.place = nil, -1
	*q = (*q)[:last]
	return t
}
