package routing

import (
	"context"
	"sync/atomic"
	"time"

	"imroute/mesh/lane"
	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
)

// sending counts the messages to many between the choice of their targets and their lanes. A busy node always has some,
// so there are two counters, and new messages use the one that no flush is waiting for.
type sending struct {
	current atomic.Uint32
	counts  [2]atomic.Int64
}

// begin returns the counter from which the caller must subtract one in the end.
func (s *sending) begin() *atomic.Int64 {
	count := &s.counts[s.current.Load()]
	count.Add(1)
	return count
}

// AwaitSent returns when the messages to many whose targets were chosen before the call have left, and when a node
// has taken those for it.
func (r *Router) AwaitSent(ctx context.Context, to wire.NodeID) error {
	var lanes []*lane.Session
	for i := 0; i < r.Mesh.Lanes() && to != r.Self; i++ {
		if l := r.Mesh.Lane(to, i); l != nil {
			lanes = append(lanes, l)
		}
	}
	for i := range uint32(2) {
		poll(ctx, func() bool {
			r.sending.current.Store(1 - i)
			return r.sending.counts[i].Load() == 0
		})
	}
	last := make([]uint64, len(lanes))
	for i, l := range lanes {
		last[i] = l.Stats().LastSeq
	}
	for i, l := range lanes {
		poll(ctx, func() bool { return l.Settled() >= last[i] })
	}
	return context.Cause(ctx)
}

// AwaitFanout returns when the sessions here have got the messages to many that were queued before the call.
func (r *Router) AwaitFanout(ctx context.Context) error {
	f := &r.fanout
	queued := map[*fanoutQueue]int{}
	f.mu.Lock()
	for _, q := range f.by {
		queued[q] = q.served + q.bytes
	}
	f.mu.Unlock()
	for q, bytes := range queued {
		poll(ctx, func() bool {
			f.mu.Lock()
			defer f.mu.Unlock()
			return q.served >= bytes
		})
	}
	return context.Cause(ctx)
}

var flushPauses = backoff.Policy{First: time.Millisecond, Max: 10 * time.Millisecond}

// poll returns when a condition holds, or when ctx ends. A flush is rare, and so messages pay for no signal.
func poll(ctx context.Context, holds func() bool) {
	for n := 0; !holds() && clock.Sleep(ctx, flushPauses.Pause(n)); n++ {
	}
}
