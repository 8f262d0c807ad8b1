package routing

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/quorum"
	"imroute/testdata/kit/wait"
)

func TestRouterLocal(t *testing.T) {
	g := newRouterRig(t)
	alice, bob := g.login("alice", 10), g.login("bob", 11)
	g.routes["bob"] = route("bob", rigSelf, 11)
	g.sendMsg(alice, "bob", 1, wire.AckOwner, time.Second)
	alice.wants(t, "1 delivered n1")
	g.sendMsg(alice, "bob", 2, wire.AckNone, time.Second)
	if got := bob.took(); !slices.Equal(got, []uint64{1, 2}) || g.reads != 0 {
		t.Errorf("took %v, %d reads", got, g.reads)
	}
	// a message ends with each of these codes, whichever ack it asks for
	for i, code := range []wire.Code{wire.Overloaded, wire.TooLarge, wire.OutOfOrder} {
		bob.refuse = []wire.Code{code, code}
		for ack := range wire.AckClient {
			n := uint64(10 + 2*i + int(ack))
			g.sendMsg(alice, "bob", n, ack, time.Second)
			owner := " n1"
			if ack == wire.AckNone {
				owner = ""
			}
			alice.wants(t, fmt.Sprintf("%d %v%s", n, code, owner))
		}
	}
	bob.receipt = wire.Unknown
	g.sendMsg(alice, "bob", 20, wire.AckClient, time.Second)
	alice.wants(t, "20 unknown n1")
	if g.inFlight.count.Load() != 0 || !g.retriesEmpty() {
		t.Error("something is left")
	}
}

func TestRouterMiss(t *testing.T) {
	g := newRouterRig(t)
	alice := g.login("alice", 10)
	g.sendMsg(alice, "bob", 1, wire.AckOwner, time.Second)
	alice.wants(t, "1 offline")
	// the sender learns of a refusal with any ack
	g.sendMsg(alice, "bob", 2, wire.AckNone, time.Second)
	alice.wants(t, "2 offline")
	if g.reads < 2 {
		t.Errorf("offline after %d reads", g.reads)
	}
	bob := g.login("bob", 11)
	g.set(func() { // another client program logged in, and the table here does not show it yet
		g.truth = func(string) (quorum.Location, error) {
			return quorum.Location{Route: route("bob", rigSelf, 11), Found: true}, nil
		}
	})
	g.sendMsg(alice, "bob", 3, wire.AckOwner, time.Second)
	alice.wants(t, "3 delivered n1")
	if got := bob.took(); !slices.Equal(got, []uint64{3}) {
		t.Errorf("took %v", got)
	}
	g.set(func() {
		g.truth = func(string) (quorum.Location, error) { return quorum.Location{}, &wire.Error{Code: wire.Unavailable} }
	})
	g.sendMsg(alice, "bob", 4, wire.AckOwner, 100*time.Millisecond)
	alice.wants(t, "4 unavailable") // never offline
	g.set(func() { g.noLease, g.routes["bob"] = true, route("bob", rigSelf, 11) })
	g.sendMsg(alice, "bob", 5, wire.AckOwner, 100*time.Millisecond)
	// the owner refused the message, so it was certainly not delivered
	alice.wants(t, "5 unavailable")
}

// After a refusal, the recipient is located again. Later messages of the same sender wait for the
// refused one.
func TestRouterOrder(t *testing.T) {
	g := newRouterRig(t)
	alice, bob, carol := g.login("alice", 10), g.login("bob", 11), g.login("carol", 12)
	g.routes["bob"], g.routes["carol"] = route("bob", rigSelf, 11), route("carol", rigSelf, 12)
	free := make(chan struct{})
	g.set(func() {
		g.truth = func(id string) (quorum.Location, error) {
			g.mu.Unlock()
			<-free
			g.mu.Lock()
			return quorum.Location{Route: g.routes[id], Found: true}, nil
		}
	})
	delete(g.routes, "bob") // no route in the table, so a read is needed
	g.sendMsg(alice, "bob", 1, wire.AckOwner, patience)
	wait.For(t, "the read", func() error {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.reads == 0 {
			return errors.New("nobody reads")
		}
		return nil
	})
	g.set(func() { g.routes["bob"] = route("bob", rigSelf, 11) })
	for n := uint64(2); n < 30; n++ {
		g.sendMsg(alice, "bob", n, wire.AckMode(n%3), patience)
	}
	g.sendMsg(alice, "carol", 30, wire.AckOwner, patience)
	alice.wants(t, "30 delivered n1") // messages to others do not wait
	if len(carol.took()) != 1 {
		t.Error("carol did not get her message")
	}
	close(free)
	wait.For(t, "all are there", func() error {
		if got := bob.took(); len(got) != 29 {
			return fmt.Errorf("%v", got)
		}
		return nil
	})
	if got := bob.took(); !slices.IsSorted(got) {
		t.Errorf("out of order: %v", got)
	}
	wait.For(t, "the flow ends", func() error {
		if !g.retriesEmpty() {
			return errors.New("not yet")
		}
		return nil
	})
	for n := 1; n < 30; n++ {
		if n%3 != int(wire.AckNone) {
			alice.wants(t, fmt.Sprintf("%d delivered n1", n))
		}
	}
}

func TestRouterNack(t *testing.T) {
	g := newRouterRig(t)
	alice := g.login("alice", 10)
	l2 := g.peer(2, 64<<10)
	g.routes["bob"] = route("bob", 2, 11)
	for n := uint64(1); n < 4; n++ {
		g.sendMsg(alice, "bob", n, wire.AckOwner, patience)
	}
	g.sendMsg(alice, "bob", 4, wire.AckNone, patience)
	if l2.Stats().LastSeq != 4 || g.reads != 0 {
		t.Fatalf("%d forwarded", l2.Stats().LastSeq)
	}
	refs := map[uint64]uint64{}
	for _, p := range g.inFlight.all() {
		refs[p.m.Counter] = p.ref
	}
	g.Status(l2, wire.Status{Ref: refs[1], Code: wire.Delivered}, nil)
	alice.wants(t, "1 delivered n2")
	// a second answer has no effect
	g.Status(l2, wire.Status{Ref: refs[1], Code: wire.Unknown}, nil)

	// bob moved here. This table is older than that of the refusing node, so it is not used.
	bob := g.login("bob", 12)
	g.set(func() {
		g.applied = 5
		g.truth = func(string) (quorum.Location, error) {
			return quorum.Location{Route: route("bob", rigSelf, 12), Found: true}, nil
		}
	})
	g.Status(l2, wire.Status{Seq: 4, Code: wire.NotOwner, Index: 9}, &wire.Forward{
		To: "bob", From: "alice", Instance: alice.instance, Counter: 4, LeftMS: 9000, Payload: []byte("x"),
	})
	wait.For(t, "4 arrives", func() error {
		if len(bob.took()) == 0 {
			return errors.New("not yet")
		}
		return nil
	})
	if g.reads == 0 {
		t.Error("an outdated table was used")
	}
	g.set(func() { g.applied, g.routes["bob"] = 9, route("bob", rigSelf, 12) })
	g.Status(l2, wire.Status{Seq: 2, Ref: refs[2], Code: wire.NotOwner, Index: 9}, nil)
	alice.wants(t, "2 delivered n1")

	// node 2 ends without an answer for message 3
	before := l2.Stats().LastSeq
	g.NodeEnded(2, rigInc-1)
	g.NodeEnded(2, rigInc)
	alice.wants(t, "3 delivered n1")
	if l2.Stats().LastSeq != before {
		t.Error("sent to the node that ended")
	}
	if got := bob.took(); !slices.Equal(got, []uint64{4, 2, 3}) {
		t.Errorf("bob took %v", got)
	}
}

// A message that may have been delivered never ends as offline.
func TestRouterDoubt(t *testing.T) {
	g := newRouterRig(t)
	alice := g.login("alice", 10)
	g.peer(2, 64<<10)
	l3 := g.peer(3, 64<<10)
	g.routes["bob"], g.routes["carol"] = route("bob", 2, 11), route("carol", 3, 12)
	g.sendMsg(alice, "bob", 1, wire.AckOwner, patience)
	g.sendMsg(alice, "carol", 2, wire.AckOwner, patience)
	g.sendMsg(alice, "carol", 3, wire.AckNone, patience)
	g.set(func() { clear(g.routes) })
	g.NodeEnded(2, rigInc)
	alice.wants(t, "1 unknown")
	returned := alice.message(wire.ToClient, "carol", 2, wire.AckOwner)
	returned.Ref, returned.LeftMS = g.inFlight.all()[0].ref, 9000
	g.Lost(l3, 1, returned, true)
	alice.wants(t, "2 unknown")
	returned.Counter, returned.Ref = 3, 0 // without an ack it is not sent again, wherever carol is
	g.set(func() { g.routes["carol"] = route("carol", 2, 13) })
	g.Lost(l3, 2, returned, true)
	alice.wants(t, "3 unknown")
	// An answer removes the doubt.
	l2 := g.lanes[2]
	g.set(func() { g.routes["bob"] = route("bob", 2, 11) })
	g.sendMsg(alice, "bob", 4, wire.AckOwner, patience)
	ref := g.inFlight.all()[0].ref
	g.set(func() { clear(g.routes) })
	g.Status(l2, wire.Status{Ref: ref, Code: wire.NotOwner}, nil)
	alice.wants(t, "4 offline")
	// A message without any answer ends with a time-out, and not as offline.
	g.set(func() { g.routes["bob"] = route("bob", 2, 11) })
	g.sendMsg(alice, "bob", 5, wire.AckOwner, 50*time.Millisecond)
	alice.wants(t, "5 timeout")
}

func TestRouterLimits(t *testing.T) {
	g := newRouterRig(t)
	alice := g.login("alice", 10)
	g.routes["far"] = route("far", 9, 20) // no lane leads to this node
	g.set(func() {
		g.truth = func(string) (quorum.Location, error) { return quorum.Location{}, errors.New("no quorum") }
	})
	g.sendMsg(alice, "far", 1, wire.AckOwner, 50*time.Millisecond)
	alice.wants(t, "1 unavailable")

	g.peer(2, 1<<10)
	g.routes["bob"] = route("bob", 2, 11)
	n := uint64(1)
	for ; len(alice.results) == 0; n++ {
		g.sendMsg(alice, "bob", n, wire.AckNone, patience)
	}
	alice.wants(t, fmt.Sprintf("%d overloaded", n-1))
	g.sendMsg(alice, "bob", n, wire.AckOwner, patience)
	alice.wants(t, fmt.Sprintf("%d overloaded n2", n))

	g.inFlight.limit = 10 * inFlightCost
	for i := uint64(100); i < 120; i++ {
		g.sendMsg(alice, fmt.Sprint("nobody-", i), i, wire.AckOwner, patience)
	}
	over := 0
	for len(alice.results) > 0 {
		if strings.HasSuffix(<-alice.results, "overloaded") {
			over++
		}
	}
	if over < 10 || over > 12 {
		t.Errorf("%d of 20 refused with room for about ten", over)
	}
	// The end of the node answers all waiting messages, and no new work starts.
	g.end()
	ended := 0
	for len(alice.results) > 0 {
		if strings.HasSuffix(<-alice.results, "unknown") {
			ended++
		}
	}
	if ended+over != 20 {
		t.Errorf("%d ended, %d refused, of 20", ended, over)
	}
	g.sendMsg(alice, "nobody", 200, wire.AckOwner, patience)
	alice.wants(t, "200 unknown")
	if g.inFlight.count.Load() != 0 || !g.retriesEmpty() {
		t.Errorf("%d in-flight messages are left", g.inFlight.count.Load())
	}
}

// A message whose time-out ends just before it joins its retry queue must not stay in the queue.
func TestRouterLateFlow(t *testing.T) {
	g := newRouterRig(t)
	alice := g.login("alice", 10)
	f := g.await(alice, alice.message(wire.ToClient, "bob", 1, wire.AckOwner), patience)
	g.finish(f.ref, 0, wire.Outcome{Code: wire.Timeout})
	alice.wants(t, "1 timeout")
	g.retries.add(g.Router, f, 0, nil)
	wait.For(t, "the flow ends", func() error {
		if !g.retriesEmpty() {
			return errors.New("not yet")
		}
		return nil
	})
	if len(alice.results) != 0 {
		t.Errorf("told twice: %s", <-alice.results)
	}
}

// The owner's side checks lease, incarnation, session and epoch.
func TestRouterOwner(t *testing.T) {
	g := newRouterRig(t)
	bob := g.login("bob", 11)
	l := g.peer(2, 64<<10)
	m := func(change func(*wire.Forward)) *wire.Forward {
		f := &wire.Forward{To: "bob", From: "alice", Instance: 5, Counter: 1, Incarnation: rigInc, Epoch: 11, Ack: wire.AckOwner, Ref: 77, Again: 1}
		change(f)
		return f
	}
	g.applied = 42
	for name, c := range map[string]struct {
		change func(*wire.Forward)
		want   wire.Code
	}{
		"another incarnation": {func(f *wire.Forward) { f.Incarnation++ }, wire.NotOwner},
		"an older epoch":      {func(f *wire.Forward) { f.Epoch-- }, wire.NotOwner},
		"a newer epoch":       {func(f *wire.Forward) { f.Epoch++ }, wire.NotOwner},
		"another client":      {func(f *wire.Forward) { f.To = "carol" }, wire.NotOwner},
		"another tenant":      {func(f *wire.Forward) { f.Tenant = "t" }, wire.NotOwner},
	} {
		if code, index, _ := g.Message(l, 1, m(c.change)); code != c.want || index != 42 {
			t.Errorf("%s: %v at %d", name, code, index)
		}
	}
	g.noLease = true
	if code, _, _ := g.Message(l, 1, m(func(*wire.Forward) {})); code != wire.NotReady {
		t.Errorf("without a lease: %v", code)
	}
	g.set(func() { g.noLease = false })
	if code, _, _ := g.Message(l, 1, m(func(*wire.Forward) {})); code != 0 {
		t.Errorf("all right: %v", code)
	}
	if len(bob.took()) != 1 || l.Stats().StatusBytes == 0 {
		t.Errorf("took %v, %d bytes of statuses", bob.took(), l.Stats().StatusBytes)
	}
}

// A session may open between two messages that are in flight together. The first was refused and is
// sent again. The second must not be delivered before it. Other senders are not affected.
func TestRouterRefusesUntilAgain(t *testing.T) {
	g := newRouterRig(t)
	l := g.peer(2, 64<<10)
	m := func(instance, counter uint64, again uint8) *wire.Forward {
		return &wire.Forward{To: "bob", From: "alice", Instance: instance, Counter: counter, Incarnation: rigInc, Epoch: 11, Again: again}
	}
	if code, _, _ := g.Message(l, 1, m(5, 1, 0)); code != wire.NotOwner {
		t.Fatalf("before the session is open: %v", code)
	}
	bob := g.login("bob", 11)
	for _, step := range []struct {
		m    *wire.Forward
		want wire.Code
	}{
		{m(5, 2, 0), wire.NotOwner}, // left before the refusal came back
		{m(6, 1, 0), 0},             // somebody else
		{m(5, 1, 1), 0},             // the first message arrives again
		{m(5, 2, 0), 0},
	} {
		if code, _, _ := g.Message(l, 1, step.m); code != step.want {
			t.Errorf("message %d of %d, again %d: %v, want %v", step.m.Counter, step.m.Instance, step.m.Again, code, step.want)
		}
	}
	if got := bob.took(); len(got) != 3 {
		t.Errorf("bob took %v", got)
	}
}
