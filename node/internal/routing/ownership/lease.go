package ownership

import (
	"sync/atomic"
	"time"

	"imroute/node/internal/base/clock"
)

// Lease is this node's time-limited right to deliver messages. A node that is cut off must stop delivering before the
// leader frees its ids. So the leader, which grants the lease, lets it expire later than the node does. Times are those
// of package clock. Methods are safe for concurrent use.
type Lease struct {
	length, margin time.Duration
	ends           atomic.Int64 // the lease holds before this moment; 0: there is none
}

// NewLease returns a lease that is not valid yet. The node stops margin before the end of the
// length.
func NewLease(length, margin time.Duration) *Lease { return &Lease{length: length, margin: margin} }

// Until returns the end of a lease whose renewal left at the moment sent. The leader counts from
// the receipt, so the node always stops earlier.
//
// atLeader is the length that the leader grants. 0: unknown. The shorter length applies. Otherwise
// a node with a longer one would continue to deliver after the others agreed on its end.
func (l *Lease) Until(sent, atLeader time.Duration) time.Duration {
	length := l.length
	if atLeader > 0 {
		length = min(length, atLeader)
	}
	return sent + length - l.margin
}

// Extend makes the lease hold until that moment. An answer that arrives late never shortens it.
func (l *Lease) Extend(until time.Duration) {
	for {
		old := l.ends.Load()
		if int64(until) <= old || l.ends.CompareAndSwap(old, int64(until)) {
			return
		}
	}
}

// Drop gives the lease up, because its incarnation ends.
func (l *Lease) Drop() { l.ends.Store(0) }

// Holds tells whether the node may deliver at that moment.
func (l *Lease) Holds(at time.Duration) bool { return int64(at) < l.ends.Load() }

// Likely is Holds for callers that check the lease again before the write. It reads the clock only
// when the lease is about to end.
func (l *Lease) Likely() bool {
	ends := l.ends.Load()
	return ends > 0 && (ends-int64(clock.Last()) > int64(1500*time.Millisecond) || int64(clock.Now()) < ends)
}

// Left returns the remaining time of the lease. Without a lease the result is not positive.
func (l *Lease) Left(at time.Duration) time.Duration { return time.Duration(l.ends.Load()) - at }
