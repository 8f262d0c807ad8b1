package scenario

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
)

// shownEntries is how much of its journal a failed scenario shows.
const shownEntries = 100

// journal records what happens in one scenario. Its lock guards all state of the scenario, so the
// entries have the order in which the steps see things.
type journal struct {
	began time.Time

	mu      sync.Mutex
	changed chan struct{} // closed and replaced by update
	entries []string      // the last shownEntries
}

func newJournal() *journal { return &journal{began: time.Now(), changed: make(chan struct{})} }

// update calls change with the lock, and wakes those who wait.
func (j *journal) update(change func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change()
	close(j.changed)
	j.changed = make(chan struct{})
}

// until calls done with the lock, now and after each update, until it returns true or ctx ends.
func (j *journal) until(ctx context.Context, done func() bool) error {
	for {
		j.mu.Lock()
		finished, changed := done(), j.changed
		j.mu.Unlock()
		if finished {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// note adds an entry. The caller holds mu.
func (j *journal) note(format string, args ...any) {
	if len(j.entries) == shownEntries {
		j.entries = j.entries[1:]
	}
	j.entries = append(j.entries, fmt.Sprintf("%7.3f  %s", time.Since(j.began).Seconds(), fmt.Sprintf(format, args...)))
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.entries, "\n")
}
