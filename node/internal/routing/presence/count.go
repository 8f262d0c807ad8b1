package presence

import (
	"context"
	"maps"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// Counter counts the clients that are online. A count reads the whole table. So only one count runs
// at a time, and its result is reused for a while. All methods are safe for concurrent use.
type Counter struct {
	grab     func() *raftfsm.View
	counting chan struct{} // capacity 1: taken during a count, guards last
	last     map[scope]counted
}

// Count is what a table had at an index. Its maps are shared: do not change them.
type Count struct {
	Index uint64
	raftfsm.Online
}

// scope is one tenant, or all of them.
type scope struct {
	one    bool
	tenant string
}

type counted struct {
	Count
	until time.Duration // of the node's clock
}

const (
	// The result of a count is used for countRest times the duration of the count. Counting
	// therefore takes at most a twentieth of one processor.
	countRest = 20

	// maxCounts limits the number of kept results.
	maxCounts = 64
)

// NewCounter counts in the views that grab returns.
func NewCounter(grab func() *raftfsm.View) *Counter {
	return &Counter{grab: grab, counting: make(chan struct{}, 1), last: map[scope]counted{}}
}

// Count counts one tenant, or all if tenant is nil.
func (c *Counter) Count(ctx context.Context, tenant *string) (Count, error) {
	select {
	case c.counting <- struct{}{}:
		defer func() { <-c.counting }()
	case <-ctx.Done():
		return Count{}, context.Cause(ctx)
	}
	of := scope{}
	if tenant != nil {
		of = scope{true, *tenant}
	}
	began := clock.Now()
	maps.DeleteFunc(c.last, func(_ scope, old counted) bool { return began >= old.until })
	if old, ok := c.last[of]; ok {
		return old.Count, nil
	}
	view := c.grab()
	online, err := view.Online(ctx, tenant)
	out := Count{view.Index, online}
	if err == nil && len(c.last) < maxCounts {
		c.last[of] = counted{out, clock.Now() + countRest*(clock.Now()-began)}
	}
	return out, err
}
