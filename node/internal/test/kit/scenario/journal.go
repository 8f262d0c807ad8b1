package scenario

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
)

// shownEntries is how much of its journal a failed scenario shows before its last step, and from that step on.
const shownEntries = 60

// journal records what happens in one scenario. Its lock guards all state of the scenario, so the
// entries have the order in which the steps see things.
type journal struct {
	began time.Time

	mu      sync.Mutex
	changed chan struct{} // closed and replaced by update
	entries []entry
}

// entry is formatted only if its scenario fails.
type entry struct {
	after  time.Duration
	format string
	args   []any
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

// note adds an entry. The caller holds mu, and does not change args afterwards.
func (j *journal) note(format string, args ...any) {
	j.entries = append(j.entries, entry{time.Since(j.began), format, args})
}

// last returns the entries around the start of the last step, because a long wait ends in nothing but pings. They are
// those about the steps and one client, or all clients if who is empty.
func (j *journal) last(who string) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	var lines []string
	lastStep := 0
	for _, e := range j.entries {
		text := fmt.Sprintf(e.format, e.args...)
		if strings.HasPrefix(text, "line ") {
			lastStep = len(lines)
		} else if !strings.HasPrefix(text, who) {
			continue
		}
		lines = append(lines, fmt.Sprintf("%7.3f  %.1000s", e.after.Seconds(), text))
	}
	return strings.Join(lines[max(0, lastStep-shownEntries):min(len(lines), lastStep+shownEntries)], "\n")
}
