package direct

import (
	"sync/atomic"
	"time"
)

var start = time.Now()

// Now reads the clock of Rhythm and Budget.
func Now() time.Duration { return time.Since(start) }

// burstGap is the time after a direct write in which the next frame counts as part of the same burst.
const burstGap = 10 * time.Microsecond

// Rhythm predicts whether a frame for one connection comes alone: it does if the last one did. The zero
// value is ready. Its owner guards it.
type Rhythm struct {
	wrote uint32 // the end of the last direct write, in microseconds; wraps around
	dense bool
}

// Alone reports whether to write a frame directly that finds the connection idle.
func (r *Rhythm) Alone(now time.Duration) bool {
	wasDense := r.dense
	r.dense = time.Duration(micros(now)-r.wrote)*time.Microsecond < burstGap
	return !wasDense && !r.dense
}

// Wrote notes the end of a direct write.
func (r *Rhythm) Wrote(now time.Duration) { r.wrote = micros(now) }

// Gathered notes how many frames share a write.
func (r *Rhythm) Gathered(frames int) { r.dense = r.dense || frames > 1 }

func micros(t time.Duration) uint32 { return uint32(t / time.Microsecond) }

const (
	// A Budget allows direct writes for one part in budgetShare of the time, and budgetAhead in advance.
	budgetShare = 2
	budgetAhead = time.Millisecond
)

// Budget limits the time that the direct writes of many connections take together. One goroutine may have
// a frame for each of a thousand connections. Writers then use all cores, and let it go on to the next
// frames, which can share their writes. The zero value is ready. Several goroutines may use it.
type Budget struct {
	paid atomic.Int64 // when the writes so far are paid for
}

// Allows reports whether a direct write may begin.
func (b *Budget) Allows(now time.Duration) bool {
	return time.Duration(b.paid.Load())-now < budgetAhead
}

// Spend counts a direct write. One that was paused counts only in part, and of two that end at the same
// moment one may be missed.
func (b *Budget) Spend(began, ended time.Duration) {
	from := max(time.Duration(b.paid.Load()), began)
	b.paid.Store(int64(from + budgetShare*min(ended-began, budgetAhead)))
}
