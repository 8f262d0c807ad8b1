package routing

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// corkedListener reports how many messages each of its writes would carry.
type corkedListener struct {
	listener
	onMulticast func()
	queued      int
	writes      chan int
}

func (l *corkedListener) DeliverMulticast(c *ownership.Multicast) wire.Code {
	l.queued++
	if l.queued == 1 {
		c.Cork().Add(l)
	}
	l.onMulticast()
	return wire.Delivered
}

func (l *corkedListener) Uncork() {
	l.writes <- l.queued
	l.queued = 0
}

func TestMessagesThatArriveDuringATurnShareItsWrites(t *testing.T) {
	const messages = fanoutTurn + 3
	g := newRouterRig(t)
	sent := uint64(0)
	sendNext := func() {
		if sent < messages {
			sent++
			g.receiveForMany(toLobby(sent, wire.MaxTimeout), 0, func(wire.Status) {}, nil)
		}
	}
	l := &corkedListener{onMulticast: sendNext, writes: make(chan int, messages)}
	g.join(lobby, l)
	sendNext()
	for _, want := range []int{fanoutTurn, 3} {
		if got := <-l.writes; got != want {
			t.Fatalf("a write of %d messages, want %d", got, want)
		}
	}
}
