package overload

import (
	"sync"
	"time"
)

const (
	// slice is the least work that passes a turnstile between two pauses.
	slice = 2 * time.Millisecond
	// idleAfter without any turn counts as a pause, unless the process is busy.
	idleAfter = 10 * time.Millisecond
)

// turnstile hands out a few places. After each slice of work it stops for a pause, in which more
// important work catches up.
type turnstile struct {
	// Fixed after construction.
	places func() int
	pause  func() (allowance time.Duration)

	mu        sync.Mutex
	queues    [stages]queue
	taken     int
	spent     time.Duration // since the last pause
	allowance time.Duration // of work until the next pause, if over slice
	lastUsed  time.Time
	pausing   bool
	closed    bool
}

// acquire waits for a place. After true, the caller must call release.
func (t *turnstile) acquire(stage Stage, e entry) bool {
	t.mu.Lock()
	t.grantLocked() // there may be more places by now, and those who wait go first
	switch {
	case t.closed:
		t.mu.Unlock()
		return false
	case t.hasPlaceLocked():
		if t.taken++; time.Since(t.lastUsed) > idleAfter && !busy() {
			t.spent = 0
		}
	default:
		e.granted = make(chan bool, 1)
		t.queues[stage].push(e)
		t.mu.Unlock()
		if !<-e.granted {
			return false
		}
		t.mu.Lock()
	}
	if t.spent >= max(slice, t.allowance) && !t.pausing {
		t.spent, t.pausing = 0, true
		t.mu.Unlock()
		allowance := t.pause()
		t.mu.Lock()
		t.pausing, t.allowance = false, allowance
		t.grantLocked()
	}
	t.mu.Unlock()
	return true
}

// release frees a place, whose holder has caused this much work.
func (t *turnstile) release(work time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.taken--
	t.spent += work
	t.lastUsed = time.Now()
	t.grantLocked()
}

func (t *turnstile) hasPlaceLocked() bool {
	return !t.pausing && (t.taken == 0 || t.taken < t.places())
}

func (t *turnstile) grantLocked() {
	for i := range t.queues {
		for q := &t.queues[i]; q.len() > 0 && t.hasPlaceLocked(); {
			if e := q.pop(); e != nil {
				t.taken++
				e.granted <- true
			}
		}
	}
}

func (t *turnstile) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	for i := range t.queues {
		t.queues[i].clear()
	}
}
