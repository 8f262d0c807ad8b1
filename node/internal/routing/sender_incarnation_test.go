package routing

import (
	"context"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/quorum"
)

// TestWaitingMessageOfAnEndedIncarnation: a message waits for a read while its node's incarnation ends. It
// is not sent on in the next one.
func TestWaitingMessageOfAnEndedIncarnation(t *testing.T) {
	g := newRouterRig(t)
	alice, bob := g.login("alice", 10), g.login("bob", 11)
	free := make(chan struct{})
	g.set(func() {
		g.refresh = func(context.Context) error {
			<-free
			return nil
		}
		g.truth = func(string) (quorum.Location, error) {
			g.mu.Unlock()
			defer g.mu.Lock()
			<-free
			return quorum.Location{Route: route("bob", rigSelf, 11), Found: true}, nil
		}
	})
	carol := g.login("carol", 12)
	g.sendMsg(alice, "bob", 1, wire.AckOwner, patience)
	g.Send(carol, nil, carol.message(wire.ToGroup, "lobby", 1, wire.AckOwner), patience)
	g.SetIncarnation(newIncarnation(g))
	close(free)
	alice.wants(t, "1 unavailable")
	carol.wants(t, "1 unavailable")

	g.sendMsg(alice, "bob", 2, wire.AckOwner, patience)
	alice.wants(t, "2 delivered n1")
	if got := bob.took(); !slices.Equal(got, []uint64{2}) {
		t.Errorf("bob took %v", got)
	}
}

// closedSession is a sender whose session has ended.
type closedSession struct {
	*fakeSession
	code wire.Code
}

func (s closedSession) CloseCode() wire.Code { return s.code }

// TestWaitingMessageOfAClosedSession: only a takeover by another program stops it.
func TestWaitingMessageOfAClosedSession(t *testing.T) {
	for code, want := range map[wire.Code]string{wire.Replaced: "1 unavailable", wire.Superseded: "1 delivered n1", wire.Bye: "1 delivered n1"} {
		g := newRouterRig(t)
		alice := g.login("alice", 10)
		g.login("bob", 11)
		g.set(func() {
			g.truth = func(string) (quorum.Location, error) {
				return quorum.Location{Route: route("bob", rigSelf, 11), Found: true}, nil
			}
		})
		g.Send(closedSession{alice, code}, nil, alice.message(wire.ToClient, "bob", 1, wire.AckOwner), patience)
		alice.wants(t, want)
	}
}

// TestWaitingMessageToDevices: the rule also holds on each way on which a message to a user waits.
func TestWaitingMessageToDevices(t *testing.T) {
	known := func(g *routerRig) { g.routes["eve/phone"] = route("eve/phone", rigSelf, 11) }
	for name, c := range map[string]struct {
		prepare func(g *routerRig, phone *fakeSession)
		want    string
	}{
		"the device refuses at first": {func(g *routerRig, phone *fakeSession) {
			known(g)
			phone.refuse = []wire.Code{wire.NotOwner}
		}, "1 unavailable"},
		"a read finds the only device": {func(g *routerRig, _ *fakeSession) {
			g.truth = func(string) (quorum.Location, error) {
				known(g)
				return quorum.Location{Devices: true}, nil
			}
		}, "1 unavailable"},
		"a read finds a second device": {func(g *routerRig, _ *fakeSession) {
			g.login("eve/web", 12)
			g.routes["eve/web"] = route("eve/web", rigSelf, 12)
			g.refresh = func(context.Context) error {
				g.set(func() { known(g) })
				return nil
			}
		}, "1 delivered reached 1"},
	} {
		t.Run(name, func(t *testing.T) {
			g := newRouterRig(t)
			alice, phone := g.login("alice", 10), g.login("eve/phone", 11)
			c.prepare(g, phone)
			g.Send(closedSession{alice, wire.Replaced}, nil, alice.message(wire.ToUser, "eve", 1, wire.AckOwner), patience)
			alice.wants(t, c.want)
			if got := phone.took(); len(got) != 0 {
				t.Errorf("the phone took %v", got)
			}
		})
	}
}
