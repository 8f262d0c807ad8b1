package coordinator

import (
	"imroute/mesh/wire"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
)

// gathering delays group messages while more changes are at hand, so that a member gets several in
// one write. Otherwise a large group keeps all processors busy with one write for each message and
// member, and the connection to the writer falls behind. Each session still gets its changes in the order of at.
//
// The goroutine that reads that connection owns it.
type gathering struct {
	give func(ownership.Holder, ...*live)

	// A run is messages to one group with no other change in between. Each member is visited once for
	// all of them, because the members of a large group do not fit the processor's cache.
	run     []*live
	members []*routing.Member

	cork            ownership.Cork
	messages, bytes int // since the last flush
}

// Limits of the messages between two flushes. Their bytes are a small part of a session's queue.
const (
	gatherMessages = 32
	gatherBytes    = 48 << 10
)

// before ends the run unless c continues it. Call it before anybody gets c.
func (g *gathering) before(c *live) {
	if len(g.run) == 0 {
		return
	}
	if first := g.run[0]; c.Kind != store.Send || c.To != first.To || c.Tenant != first.Tenant {
		g.endRun()
	}
}

// add takes a message for the present members of its group. It does not keep c.
func (g *gathering) add(c *live, members []*routing.Member) {
	if len(members) == 0 {
		return
	}
	if g.messages == gatherMessages || g.bytes+len(c.Payload) > gatherBytes {
		g.flush()
	}
	kept := *c.encoded()
	kept.Payload, kept.gather = kept.shared.Frame().Payload, g
	g.run, g.members = append(g.run, &kept), members
	g.messages++
	g.bytes += len(c.Payload)
}

// endRun puts the run into the queues of its members.
func (g *gathering) endRun() {
	for _, m := range g.members {
		g.give(m.Session, g.run...)
	}
	clear(g.run)
	g.run, g.members = g.run[:0], nil
}

// queue is s.QueueShared, but the write waits for flush. With a nil g it does not wait.
func (g *gathering) queue(s Session, f *wire.Shared) wire.Code {
	return queueCorked(s, f, g.corkOrNil())
}

// queueCorked uses the cork if there is one.
func queueCorked(s Session, f *wire.Shared, cork *ownership.Cork) wire.Code {
	if cork == nil {
		return s.QueueShared(f)
	}
	return s.QueueCorked(f, cork)
}

// corkOrNil returns nil for a nil g.
func (g *gathering) corkOrNil() *ownership.Cork {
	if g == nil {
		return nil
	}
	return &g.cork
}

// flush lets the sessions write all that was added.
func (g *gathering) flush() {
	g.endRun()
	g.cork.Release()
	g.messages, g.bytes = 0, 0
}
