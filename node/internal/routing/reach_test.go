package routing

import (
	"errors"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/quorum"
	"imroute/testdata/kit/wait"
)

// Messages from a back end to an unreachable node must not wait in the lane. Without a quorum every
// message ends as unavailable, from the first one on. With a quorum, a message leaves once a read
// proves that the recipient is connected.
func TestRouterUnreachableOwner(t *testing.T) {
	g := newRouterRig(t)
	l2 := g.peer(2, 1<<20)
	g.set(func() { g.routes["bob"] = route("bob", 2, 9) })
	said := make(chan wire.Code, 1)
	send := func(counter uint64, timeout time.Duration) {
		g.Send(outcomes(func(o wire.Outcome) { said <- o.Code }), nil, &wire.Forward{To: "bob", From: "ops", Instance: 5, Counter: counter, Ack: wire.AckOwner, Payload: []byte("x")}, timeout)
	}
	send(1, 50*time.Millisecond)
	if code := <-said; code != wire.Timeout || l2.Stats().LastSeq != 1 {
		t.Errorf("a connected node does not answer: %v, want timeout, because it may have the message", code)
	}
	truth := g.truth
	g.set(func() {
		g.down[2] = true
		g.truth = func(string) (quorum.Location, error) { return quorum.Location{}, &wire.Error{Code: wire.Unavailable} }
	})
	for counter := range uint64(2) {
		send(2+counter, 50*time.Millisecond)
		if code := <-said; code != wire.Unavailable || l2.Stats().LastSeq != 1 {
			t.Errorf("without a quorum: %v, %d in the lane, want unavailable and no more than before", code, l2.Stats().LastSeq)
		}
	}
	g.set(func() { g.truth = truth })
	send(9, patience)
	wait.For(t, "the message is in the lane", func() error {
		if l2.Stats().LastSeq != 2 {
			return errors.New("it is not")
		}
		return nil
	})
}
