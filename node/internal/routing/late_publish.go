package routing

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// A lane outlives a partition, and then delivers what a node has published before it lost its incarnation. By
// then the publishers' wills and newer messages have arrived. So a publish names the incarnation of its sender,
// and a node refuses those of one that has expired. None of them has been acknowledged.

// expired has the last incarnation of each node that did not end in order. Only the goroutine that applies
// the table changes it.
type expired struct {
	last atomic.Pointer[map[wire.NodeID]wire.Incarnation]
}

// note also forgets former members, which the mesh has cut off.
func (e *expired) note(ended *raftfsm.Ending) {
	next := map[wire.NodeID]wire.Incarnation{}
	if old := e.last.Load(); old != nil {
		maps.Copy(next, *old)
	}
	maps.DeleteFunc(next, func(id wire.NodeID, _ wire.Incarnation) bool { return !ended.IsMember(id) })
	next[ended.Node] = ended.Incarnation
	e.last.Store(&next)
}

// stamp names this node's incarnation in a publish for another node. See wire.Forward.Epoch.
func (r *Router) stamp(m *wire.Forward) {
	var inc wire.Incarnation
	if l := r.Incarnation(); l != nil {
		inc = l.Number()
	} else { // it has ended since the caller checked the lease
		inc, _ = r.Table.Incarnation(r.Self)
	}
	m.Epoch = wire.WholeSender + wire.Epoch(inc)
}

// late removes the stamp of a publish from another node, and reports whether its incarnation has expired.
func (r *Router) late(from wire.NodeID, m *wire.Forward) bool {
	if m.Epoch <= wire.WholeSender {
		return false
	}
	inc := wire.Incarnation(m.Epoch - wire.WholeSender)
	m.Epoch = 0
	last := r.expired.last.Load()
	return last != nil && inc <= (*last)[from]
}

// flushPoll is how often Flush checks the messages that it waits for.
const flushPoll = 10 * time.Millisecond

// Flush returns once every node has answered the publishes with an ack that were under way at the call, or has
// lost its incarnation.
func (r *Router) Flush(ctx context.Context) error {
	for _, f := range r.inFlight.all() {
		part, toNode := f.sender.(groupPart)
		for toNode && part.publish && r.inFlight.get(f.ref) == f {
			if !clock.Sleep(ctx, flushPoll) {
				return context.Cause(ctx)
			}
		}
	}
	return nil
}
