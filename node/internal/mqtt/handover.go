package mqtt

import (
	"slices"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/persist"
)

// backlog has the shared messages of a connection that has ended. The other members get a few at a
// time, so the router's time-out ends only a backlog that makes no progress.
type backlog struct {
	c     *conn
	ended func() // lets a node that stops go on

	mu       sync.Mutex
	left     []*delivery // each has borrowed its cost from the connection's memory
	open     int         // cost of those that the router has
	offering bool        // a goroutine is in the loop of offer
}

// backlogWindow limits backlog.open. The router offers each of these again and again while all members
// are full.
const backlogWindow = 256 << 10

func backlogCost(d *delivery) int { return d.size() + 512 }

// handOver gives messages to the other members of their shares. It does not wait for them.
func (c *conn) handOver(all []*delivery) {
	if len(all) == 0 {
		return
	}
	b := &backlog{c: c}
	for _, d := range all {
		if c.memory.Take(backlogCost(d)) {
			b.left = append(b.left, d)
		}
	}
	release, unwatch := c.server.Store.HoldFlush(), c.server.Store.Watch(b)
	b.ended = sync.OnceFunc(func() {
		unwatch()
		release()
	})
	b.offer()
}

// offer fills the window. An outcome may arrive during the call, and calls offer again.
func (b *backlog) offer() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.offering {
		return
	}
	b.offering = true
	for len(b.left) > 0 && b.open < backlogWindow {
		d := b.left[0]
		b.left[0], b.left = nil, b.left[1:]
		b.open += backlogCost(d)
		b.mu.Unlock()
		m := d.current()
		f := &wire.Forward{To: m.Topic, From: m.From, Ack: wire.AckMode(m.QoS), Props: Props(m), Payload: m.Payload}
		b.c.node.PublishToShare(passed{b, d}, f, rowOf(d.share.Text()))
		b.mu.Lock()
	}
	b.offering = false
	if b.open == 0 {
		b.ended()
	}
}

// settle takes d out of the window. If its share has failed, it drops the other messages for it too.
func (b *backlog) settle(d *delivery, failed bool) {
	b.c.memory.Give(backlogCost(d))
	b.mu.Lock()
	b.open -= backlogCost(d)
	if failed {
		b.left = slices.DeleteFunc(b.left, func(other *delivery) bool {
			if other.share == d.share {
				b.c.memory.Give(backlogCost(other))
			}
			return other.share == d.share
		})
	}
	b.mu.Unlock()
	b.offer()
}

// passed is a delivery that was offered to the other members. It implements routing.Sender.
type passed struct {
	b *backlog
	d *delivery
}

// Ended leaves the message to a persistent member if no other is connected.
func (p passed) Ended(_ uint64, o wire.Outcome) {
	c := p.b.c
	store := c.server.Store
	if len(o.Missed.IDs) == 0 || !store.Concerns(p.d.m) {
		p.b.settle(p.d, o.Code != wire.Delivered && o.Code != wire.Offline)
		return
	}
	m := *p.d.current()
	m.At = 0
	q := persist.Publication{Tenant: c.host.Client().Tenant, Message: &m, Only: o.Missed.IDs}
	store.Publish(new(persist.Publisher), q, func(_ persist.Published, why *wire.Error) { p.b.settle(p.d, why != nil) })
}
