package store

import (
	"sync"
	"time"

	"imroute/node/internal/base/walltime"
)

// Ages finds the changes that retention may delete. The zero value is ready, and safe for concurrent use.
//
// The times of changes rise unless the clocks of most voters were wrong. A binary search would take everything
// before a time in the past for old. So Ages reads the times in order, and remembers how far it has come.
type Ages struct {
	mu    sync.Mutex
	marks map[time.Duration]ageMark
}

// ageMark says that no change up to a number is later than newest.
type ageMark struct {
	upTo     At
	newest   time.Time
	searched time.Time // the time of the last search, if that ended after changes with wrong times
}

// Times calls visit for the changes after a number, in order, until it returns false.
type Times func(after At, visit func(At, time.Time) bool) error

// futureMargin is how much later than the start of a search a change may be stamped by a correct clock.
const futureMargin = time.Hour

// OlderThan returns the last change that is older than age, together with all before it, or 0. A change whose
// time cannot be right is as old as the next one.
func (a *Ages) OlderThan(age time.Duration, now time.Time, corrections walltime.Corrections, times Times) (At, error) {
	a.mu.Lock()
	mark := a.marks[age]
	a.mu.Unlock()
	limit := corrections.Cutoff(now, age)
	switch {
	case mark.searched.Equal(now):
		return mark.upTo, nil
	case !mark.newest.Before(limit): // the clock was set back
		mark = ageMark{}
	}
	skipped := false
	err := times(mark.upTo, func(at At, t time.Time) bool {
		if t.Sub(now) > futureMargin || mark.newest.Sub(t) > futureMargin || walltime.IsSet(now) && !walltime.IsSet(t) {
			skipped = true
			return true
		}
		if !t.Before(limit) {
			return false
		}
		mark.upTo, skipped = at, false
		if t.After(mark.newest) {
			mark.newest = t
		}
		return true
	})
	if mark.searched = (time.Time{}); err == nil && skipped { // or each page of a round would read those again
		mark.searched = now
	}
	a.remember(age, mark)
	return mark.upTo, err
}

// Forget must follow a restore, after which the same numbers may stand for younger changes.
func (a *Ages) Forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.marks = nil
}

// maxAgeMarks bounds the marks, because those of former rules stay.
const maxAgeMarks = 4096

func (a *Ages) remember(age time.Duration, mark ageMark) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.marks == nil || len(a.marks) >= maxAgeMarks {
		a.marks = map[time.Duration]ageMark{}
	}
	a.marks[age] = mark
}
