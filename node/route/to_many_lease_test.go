package route

import (
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/own"
)

// slowMember leaves the receipts to the test.
type slowMember struct {
	Session
	casts chan *own.Cast
}

func (s *slowMember) DeliverCast(c *own.Cast) wire.Code {
	s.casts <- c
	return wire.None
}

func TestMessageToManyIsConfirmedOnlyUnderTheLease(t *testing.T) {
	for name, ends := range map[string]bool{"the lease returns": false, "the incarnation ends": true} {
		t.Run(name, func(t *testing.T) {
			g := newPublishRig(t)
			var life atomic.Pointer[Life]
			life.Store(g.life)
			g.Life = life.Load
			bob := &slowMember{casts: make(chan *own.Cast, 1)}
			g.life.NewMember(bob).Join(wire.Topic{Kind: wire.TopicGroup, Name: "lobby"}, func(*wire.Error) {})
			g.Send(g.sender, nil, &wire.Forward{Kind: wire.ToGroup, To: "lobby", From: "ann", Instance: 1, Counter: 1, Ack: wire.AckOwner}, patience)
			cast := <-bob.casts
			if err := g.AwaitFanout(t.Context()); err != nil {
				t.Fatal(err)
			}
			g.set(func() { g.noLease = true })
			cast.Receipt.Receipt(wire.ClientID{ID: "bob"}, cast.Ref, wire.Delivered)
			if len(g.sender) > 0 {
				t.Fatalf("the result without a lease: %v", (<-g.sender).Code)
			}
			want := wire.Delivered
			if ends {
				life.Store(newLife(g))
				want = wire.Unknown
			}
			g.set(func() { g.noLease = false })
			g.wants(want, 1)
		})
	}
}
