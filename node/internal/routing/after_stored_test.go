package routing

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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

// remember notes that a message to an id was stored at a position.
func (r *Router) remember(from, to string, position uint64) {
	r.RememberStored(make(outcomeChan, 1), from, &wire.Forward{To: to}).Ended(1, wire.Outcome{Code: wire.Stored, At: position})
}

func newOrderingRouter() *Router {
	r := &Router{}
	r.lastStored.open()
	return r
}

func (r *Router) after(from, to string) uint64 {
	m := wire.Forward{From: from, To: to}
	r.OrderAfterStored(&m)
	return m.After
}

// The writers' locks are held, so a live message that took one would never return.
func TestLiveMessagesTakeNoLockAndAllocateNothing(t *testing.T) {
	r := newOrderingRouter()
	r.remember("ann", "bob", 7)
	r.Yield(wire.ClientID{ID: "room"}, 3)
	r.lastStored.mu.Lock()
	defer r.lastStored.mu.Unlock()
	r.yielding.mu.Lock()
	defer r.yielding.mu.Unlock()
	toRoom, toBob := &wire.Forward{From: "ann", To: "room"}, &wire.Forward{From: "ann", To: "bob"}
	allocations := testing.AllocsPerRun(100, func() {
		r.OrderAfterStored(toRoom)
		r.OrderAfterStored(toBob)
		if toBob.After != 7 || toRoom.After != 0 || !r.yielding.holdsBack(nil, toRoom) || r.yielding.holdsBack(nil, toBob) {
			t.Fatal("a message waits for the wrong ones")
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestStoredPositionsLastAMinuteAndAreThenFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newOrderingRouter()
		r.remember("ann", "bob", 7)
		time.Sleep(rememberTime - time.Second)
		r.remember("ann", "carol", 9)
		r.remember("ann", "carol", 8)
		time.Sleep(rememberTime - time.Second)
		if bob, carol := r.after("ann", "bob"), r.after("ann", "carol"); bob != 0 || carol != 9 || !r.HasStored("ann") {
			t.Errorf("after %d and %d, want 0 and 9", bob, carol)
		}
		time.Sleep(rememberTime)
		if !r.lastStored.isEmpty() || r.HasStored("ann") {
			t.Error("the positions are still kept")
		}
	})
}

func TestStoredPositionsAreBounded(t *testing.T) {
	l := &newOrderingRouter().lastStored
	for key := range uint64(2*rememberedPairs + 1) {
		l.put(key, 1)
	}
	_, oldest := l.get(rememberedPairs - 1)
	if _, recent := l.get(rememberedPairs); oldest || !recent {
		t.Errorf("the first generation is kept: %v, and the second: %v", oldest, recent)
	}
}
