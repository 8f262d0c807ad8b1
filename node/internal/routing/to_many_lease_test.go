package routing

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// slowMember leaves the receipts to the test.
type slowMember struct {
	Session
	multicasts chan *ownership.Multicast
}

func (s *slowMember) DeliverMulticast(c *ownership.Multicast) wire.Code {
	s.multicasts <- c
	return wire.None
}

func TestMessageToManyIsConfirmedOnlyUnderTheLease(t *testing.T) {
	type state struct{ noLease, nextIncarnation bool }
	for name, test := range map[string]struct {
		atReceipt, later state
		want             wire.Code
	}{
		"the lease returns":         {state{noLease: true}, state{}, wire.Delivered},
		"the lease stays away":      {state{noLease: true}, state{noLease: true}, wire.Unknown},
		"the incarnation ends":      {state{noLease: true}, state{nextIncarnation: true}, wire.Unknown},
		"the incarnation has ended": {state{nextIncarnation: true}, state{nextIncarnation: true}, wire.Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			g := newPublishRig(t)
			enter := func(s state) {
				if s.nextIncarnation {
					g.SetIncarnation(newIncarnation(g))
				}
				g.set(func() { g.noLease = s.noLease })
			}
			bob := &slowMember{multicasts: make(chan *ownership.Multicast, 1)}
			g.Incarnation().NewMember(bob).Join(wire.Topic{Kind: wire.TopicGroup, Name: "lobby"}, func(*wire.Error) {})
			timeout := patience
			if test.later.noLease {
				timeout = 5 * time.Second // the test waits for its end
			}
			g.Send(g.sender, nil, &wire.Forward{Kind: wire.ToGroup, To: "lobby", From: "ann", Instance: 1, Counter: 1, Ack: wire.AckOwner}, timeout)
			multicast := <-bob.multicasts
			if err := g.AwaitFanout(t.Context()); err != nil {
				t.Fatal(err)
			}
			enter(test.atReceipt)
			multicast.Receipt.Receipt(wire.ClientID{ID: "bob"}, multicast.Ref, wire.Delivered)
			if test.atReceipt.noLease && len(g.sender) > 0 {
				t.Fatalf("the result without a lease: %v", (<-g.sender).Code)
			}
			enter(test.later)
			g.wants(test.want, 1)
		})
	}
}
