package coordinator

import (
	"fmt"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
)

// writingSession records the positions of the messages in each of its writes.
type writingSession struct {
	routing.Session
	queued []uint64
	writes []string
}

func (s *writingSession) QueueCorked(f *wire.Shared, cork *ownership.Cork) wire.Code {
	if len(s.queued) == 0 {
		cork.Add(s)
	}
	s.queued = append(s.queued, f.Frame().At)
	return wire.None
}

func (s *writingSession) Uncork() {
	s.writes, s.queued = append(s.writes, fmt.Sprint(s.queued)), nil
}

// keptSession makes a writingSession a Session.
type keptSession struct {
	Session
	writing *writingSession
}

func (s keptSession) QueueCorked(f *wire.Shared, cork *ownership.Cork) wire.Code {
	return s.writing.QueueCorked(f, cork)
}

func newGathering() *gathering {
	return &gathering{give: func(h ownership.Holder, changes ...*live) {
		for _, c := range changes {
			c.gather.queue(keptSession{writing: h.(*writingSession)}, c.shared)
		}
	}}
}

func gatherOne(g *gathering, at store.At, group string, payload []byte, sessions ...*writingSession) {
	op := store.Op{Kind: store.Send, From: "alice", To: store.AddressOf(wire.ToGroup, group), Payload: payload}
	c := &live{At: at, Op: op}
	var members []*routing.Member
	for _, s := range sessions {
		members = append(members, &routing.Member{Session: s})
	}
	g.before(c)
	g.add(c, members)
}

// TestGatheredInOrder: messages of several groups share a write, which begins before the connection waits.
func TestGatheredInOrder(t *testing.T) {
	g, both, one := newGathering(), &writingSession{}, &writingSession{}
	gatherOne(g, 1, "a", nil, both, one)
	gatherOne(g, 2, "a", nil, both, one)
	gatherOne(g, 3, "b", nil, both)
	gatherOne(g, 4, "empty", nil)
	gatherOne(g, 5, "a", nil, both, one)
	g.before(change(6, store.Send, "alice", "a", 1))
	if !slices.Equal(one.queued, []uint64{1, 2, 5}) {
		t.Errorf("before a direct message, the queue has %v", one.queued)
	}
	g.flush()
	if got := fmt.Sprint(both.writes, one.writes); got != "[[1 2 3 5]] [[1 2 5]]" {
		t.Errorf("writes: %s", got)
	}
}

// TestGatheringIsBounded: a connection that never waits must not fill the sessions' queues.
func TestGatheringIsBounded(t *testing.T) {
	for size, writes := range map[int]int{1: 2, gatherBytes / 4: gatherMessages / 2, 2 * gatherBytes: 2 * gatherMessages} {
		g, s := newGathering(), &writingSession{}
		for at := range store.At(2 * gatherMessages) {
			gatherOne(g, at+1, "a", make([]byte, size), s)
		}
		if g.flush(); len(s.writes) != writes {
			t.Errorf("messages of %d bytes take %d writes, want %d", size, len(s.writes), writes)
		}
	}
}

// TestGatheringCopiesPayload: the connection reuses its buffer, and a reader that is behind keeps the change.
func TestGatheringCopiesPayload(t *testing.T) {
	r := &Reader{s: &recordingSession{}, behind: true}
	g := &gathering{give: func(_ ownership.Holder, changes ...*live) { r.offer(changes[0]) }}
	buffer := []byte("text")
	gatherOne(g, 1, "a", buffer, &writingSession{})
	clear(buffer)
	g.flush()
	if kept := r.later[0]; string(kept.Payload) != "text" || kept.gather != nil {
		t.Errorf("the reader keeps %q, with the gathering %p", kept.Payload, kept.gather)
	}
}
