package routing

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/quorum"
	"imroute/testdata/kit/wait"
)

// moving has two clients. The first message of alice to bob is at another node, and bob has just
// moved here.
func moving(t *testing.T, first wire.AckMode) (g *routerRig, alice, bob *fakeSession) {
	g = newRouterRig(t)
	g.over = map[wire.NodeID]bool{}
	g.peer(2, 1<<16) // no test empties this lane
	alice, bob = g.login("alice", 10), g.login("bob", 12)
	alice.order = &Order{}
	g.routes["bob"] = route("bob", 2, 11)
	g.sendMsg(alice, "bob", 1, first, patience)
	g.set(func() { g.routes["bob"] = route("bob", rigSelf, 12) })
	return g, alice, bob
}

func delivered(t *testing.T, s *fakeSession, want ...uint64) {
	t.Helper()
	wait.For(t, "the messages", func() error {
		if got := s.took(); !slices.Equal(got, want) {
			return fmt.Errorf("took %v, want %v", got, want)
		}
		return nil
	})
}

// held checks that nothing was delivered, although the retry queue had time to do so. The queue has
// checked its condition several times.
func held(t *testing.T, g *routerRig, s *fakeSession) {
	t.Helper()
	deadline := clock.Now() + 20*behindPauses.First
	wait.For(t, "the retry queue to check", func() error {
		if clock.Now() < deadline {
			return fmt.Errorf("not yet")
		}
		return nil
	})
	if got := s.took(); len(got) != 0 || g.retriesEmpty() {
		t.Fatalf("took %v before the earlier message was resolved", got)
	}
}

func TestOrderHoldsUntilARefusal(t *testing.T) {
	for _, later := range []wire.AckMode{wire.AckNone, wire.AckOwner, wire.AckClient} {
		g, alice, bob := moving(t, wire.AckOwner)
		g.sendMsg(alice, "bob", 2, later, patience)
		g.sendMsg(alice, "bob", 3, later, patience)
		held(t, g, bob)
		ref := sentTo(g.inFlight, 2).ref
		g.answered(2, wire.Status{Ref: ref, Code: wire.NotOwner})
		// a lane acknowledges a refused message right away, but this test lane cannot
		g.set(func() { g.over[2] = true })
		delivered(t, bob, 1, 2, 3)
		alice.wants(t, "1 delivered n1")
	}
}

func TestOrderHoldsUntilAnAnswer(t *testing.T) {
	g, alice, bob := moving(t, wire.AckClient)
	g.sendMsg(alice, "bob", 2, wire.AckOwner, patience)
	held(t, g, bob)
	g.answered(2, wire.Status{Ref: sentTo(g.inFlight, 2).ref, Code: wire.Delivered})
	g.set(func() { g.over[2] = true }) // ends the path of the message in the lane, as above
	alice.wants(t, "1 delivered n2")
	alice.wants(t, "2 delivered n1")
	delivered(t, bob, 2)
	wait.For(t, "the retry queue to end", func() error {
		if !g.retriesEmpty() {
			return fmt.Errorf("not yet")
		}
		return nil
	})
	// nothing is unresolved, so this message leaves at once
	g.sendMsg(alice, "bob", 3, wire.AckOwner, patience)
	alice.wants(t, "3 delivered n1")
}

func TestOrderKeepsAnOpenPathAmongOtherRecipients(t *testing.T) {
	g, alice, bob := moving(t, wire.AckOwner)
	for i := range uint64(3) {
		id := fmt.Sprint("c", i)
		g.login(id, wire.Epoch(100+i))
		g.set(func() { g.routes[id] = route(id, rigSelf, wire.Epoch(100+i)) })
		g.sendMsg(alice, id, 2+i, wire.AckOwner, patience)
		alice.wants(t, fmt.Sprintf("%d delivered n1", 2+i))
	}
	g.sendMsg(alice, "bob", 5, wire.AckOwner, patience)
	held(t, g, bob)
	g.answered(2, wire.Status{Ref: sentTo(g.inFlight, 2).ref, Code: wire.NotOwner})
	g.set(func() { g.over[2] = true })
	delivered(t, bob, 1, 5)
}

func TestOrderHoldsBehindALane(t *testing.T) {
	g, alice, bob := moving(t, wire.AckNone)
	g.sendMsg(alice, "bob", 2, wire.AckNone, patience)
	held(t, g, bob)
	// messages to other recipients do not wait
	g.sendMsg(alice, "carol", 3, wire.AckOwner, patience)
	alice.wants(t, "3 offline")
	// the old incarnation ended, so it refuses the messages in its lane whenever they arrive
	g.set(func() { g.over[2] = true })
	delivered(t, bob, 2)
	// the lane returns an unsent message too late: later messages may have passed it
	_ = g.lanes[2].Close()
	alice.wants(t, "1 out_of_order")
	if got := bob.took(); len(got) != 1 {
		t.Errorf("took %v", got)
	}
}

// The result is the same if the later message took the same lane, and was taken back when the
// incarnation ended.
func TestOrderOfWhatIsTakenBackFromTheEndedIncarnation(t *testing.T) {
	g, alice, bob := moving(t, wire.AckNone)
	g.set(func() { g.routes["bob"] = route("bob", 2, 11) })
	g.sendMsg(alice, "bob", 2, wire.AckOwner, patience)
	g.sendMsg(alice, "bob", 3, wire.AckNone, patience)
	g.set(func() { g.routes["bob"], g.over[2] = route("bob", rigSelf, 12), true })
	g.NodeEnded(2, rigInc)
	delivered(t, bob, 2)
	alice.wants(t, "2 delivered n1")
	_ = g.lanes[2].Close()
	alice.wants(t, "1 out_of_order")
	delivered(t, bob, 2, 3) // no message passed the third
}

// If no later message was sent, a message that the lane returns is sent again.
func TestOrderKeepsWhatNothingWentPast(t *testing.T) {
	g, alice, bob := moving(t, wire.AckNone)
	g.set(func() { g.over[2] = true })
	_ = g.lanes[2].Close()
	delivered(t, bob, 1)
	g.sendMsg(alice, "bob", 2, wire.AckNone, patience)
	delivered(t, bob, 1, 2)
}

func TestOrderKeepsWhatOnlyOtherRecipientsWentPast(t *testing.T) {
	g, alice, bob := moving(t, wire.AckNone)
	carol := g.login("carol", 13)
	g.set(func() { g.routes["carol"], g.over[2] = route("carol", rigSelf, 13), true })
	g.sendMsg(alice, "carol", 2, wire.AckNone, patience)
	delivered(t, carol, 2)
	_ = g.lanes[2].Close()
	delivered(t, bob, 1)
}

// Refusals return one by one. A new message must wait for the last, even if the table still has the old route.
func TestOrderHoldsBetweenTwoRefusals(t *testing.T) {
	g, alice, bob := moving(t, wire.AckNone)
	refuse := func(counter uint64) {
		m := alice.message(wire.ToClient, "bob", counter, wire.AckNone)
		m.LeftMS = uint32(patience.Milliseconds())
		g.Status(g.lanes[2], wire.Status{Seq: counter, Code: wire.NotOwner, Index: 1}, m)
	}
	readError := errors.New("the read takes a while")
	g.set(func() {
		g.routes["bob"] = route("bob", 2, 11)
		g.truth = func(string) (quorum.Location, error) {
			return quorum.Location{Route: route("bob", rigSelf, 12), Found: true}, readError
		}
	})
	g.sendMsg(alice, "bob", 2, wire.AckNone, patience)
	refuse(1)
	g.sendMsg(alice, "bob", 3, wire.AckOwner, 200*time.Millisecond)
	g.sendMsg(alice, "bob", 4, wire.AckNone, patience)
	g.set(func() { readError = nil })
	alice.wants(t, "3 unavailable")
	refuse(2)
	g.set(func() { g.over[2] = true }) // in place of the lane's acknowledgement
	delivered(t, bob, 1, 2, 4)
}

func TestOrderHoldEndsWithTheTimeOut(t *testing.T) {
	g, alice, bob := moving(t, wire.AckNone)
	g.sendMsg(alice, "bob", 2, wire.AckOwner, 100*time.Millisecond)
	alice.wants(t, "2 unavailable")
	if got := bob.took(); len(got) != 0 {
		t.Errorf("took %v", got)
	}
}

func TestTrackerForgetsWhatIsResolved(t *testing.T) {
	g := newRouterRig(t)
	alice := g.login("alice", 10)
	alice.order = &Order{}
	for i := range 5 * minKept {
		id := fmt.Sprint("c", i)
		g.login(id, wire.Epoch(100+i))
		g.set(func() { g.routes[id] = route(id, rigSelf, wire.Epoch(100+i)) })
		g.sendMsg(alice, id, uint64(i+1), wire.AckOwner, patience)
		alice.wants(t, fmt.Sprintf("%d delivered n1", i+1))
	}
	if n := len(alice.order.recipients); n > 0 {
		t.Errorf("%d recipients are kept, all resolved", n)
	}
}
