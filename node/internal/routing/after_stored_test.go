package routing

import (
	"fmt"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/testdata/kit/wait"
)

// laggingStore has dispatched the changes up to a position.
type laggingStore struct{ position atomic.Uint64 }

func (s *laggingStore) HasDispatched(position uint64) bool { return s.position.Load() >= position }

func (s *laggingStore) HasGiven(_ ownership.Holder, position uint64) bool {
	return s.HasDispatched(position)
}

func TestFilterGetsAStoredMessageBeforeTheLiveOneThatWaitsForIt(t *testing.T) {
	g, store := newPublishRig(t), &laggingStore{}
	g.Incarnation().Store = store
	all := g.subscribe("all", "#")
	g.Send(g.sender, nil, &wire.Forward{Kind: wire.ToGroup, To: "room", From: "sdk", Instance: 1, Counter: 1, After: 7}, patience)
	g.ToFilters(wire.Topic{Name: "room"}, func() *wire.Shared { return wire.NewShared(&wire.Frame{To: "stored", At: 7}) })
	store.position.Store(7)
	wait.For(t, "both messages", func() error {
		if got := all.topics(); len(got) < 2 {
			return fmt.Errorf("%q", got)
		}
		return nil
	})
	all.has(t, "stored", "room")
}
