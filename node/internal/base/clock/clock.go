// Package clock measures leases. Its time goes on while the machine sleeps, and nobody can set it. Only
// differences between two readings mean anything. All functions are safe for concurrent use.
package clock

import (
	"context"
	"sync/atomic"
	"time"
)

// fresh is how long a reading of the system's clock is reused.
const fresh = 100 * time.Microsecond

// apart is how far apart two readings may be that count as one moment.
const apart = 20 * time.Microsecond

// start anchors Go's own monotonic clock. That clock needs no system call, but stands still while
// the machine sleeps. offset is what the system's clock is ahead of it, looked when that was read.
var (
	start  = time.Now()
	offset atomic.Int64
	looked atomic.Int64

	virtual atomic.Bool // see UseRuntime
)

func init() { looked.Store(-int64(time.Hour)) }

// Now reads the clock. It makes at most one system call in 100 µs, because each message asks for
// the time. A suspension that began within those 100 µs can be missed. No clock rules that out:
// the machine may also sleep right after the call.
func Now() time.Duration {
	if virtual.Load() {
		return sinceStart()
	}
	mono := int64(time.Since(start))
	if mono-looked.Load() > int64(fresh) {
		return look()
	}
	return time.Duration(mono + offset.Load())
}

// Last returns the latest moment at which any goroutine read the system's clock. It costs next to
// nothing. A node with a lease reads the clock at each renewal and each write. Last means nothing
// before the first lease.
func Last() time.Duration {
	if virtual.Load() {
		return sinceStart()
	}
	return time.Duration(looked.Load() + offset.Load())
}

// look reads both clocks. A pause of this process between the two readings would look like a
// suspension and set the clock ahead for ever. So only readings close to each other count.
func look() time.Duration {
	for range 3 {
		before := int64(time.Since(start))
		boot := int64(bootClock())
		after := int64(time.Since(start))
		if after-before > int64(apart) {
			continue
		}
		for { // the offset only rises, because time does not run backwards
			old := offset.Load()
			if boot-after <= old || offset.CompareAndSwap(old, boot-after) {
				break
			}
		}
		looked.Store(after)
		return time.Duration(after + offset.Load())
	}
	return bootClock() // correct; the next caller updates the offset
}

// UseRuntime makes Now follow Go's monotonic clock in this whole process, and returns that clock.
// Tests in virtual time need it, because testing/synctest replaces no other clock. Leases are not
// safe with it on a machine that may sleep.
func UseRuntime() (now func() time.Duration) {
	virtual.Store(true)
	return sinceStart
}

// bubbleAge keeps the clock positive in tests in virtual time, which begin in the year 2000.
const bubbleAge = 100 * 365 * 24 * time.Hour

func sinceStart() time.Duration { return bubbleAge + time.Since(start) }

// Sleep waits for d. It returns false if ctx ended first.
func Sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
