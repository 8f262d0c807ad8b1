package gateway

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport/handover"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

func TestRepeatedMessages(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		var rc receipts
		deliver := func(want wire.Code, ref uint64, counter uint64, ack wire.AckMode) {
			t.Helper()
			m := message(counter, ack, "x")
			m.Ref = ref
			if code := s.deliverCode(m, &rc, nil); code != want {
				t.Fatalf("message %d: %v, want %v", counter, code, want)
			}
		}
		deliver(wire.None, 1, 5, wire.AckClient)
		expect(t, c, wire.TypeDeliver)
		deliver(wire.None, 2, 5, wire.AckClient) // pending: gets the result of the first message
		deliver(wire.OutOfOrder, 3, 4, wire.AckOwner)
		deliver(wire.None, 4, 5, wire.AckNone) // dropped
		for ref := uint64(10); ref < 10+maxRepeats-1; ref++ {
			deliver(wire.None, ref, 5, wire.AckClient)
		}
		deliver(wire.Overloaded, 30, 5, wire.AckClient)
		c.send(&wire.Frame{Type: wire.TypeAck, Instance: 7, ID: 5})
		rc.wait(t, 1, wire.Delivered)
		rc.wait(t, 2, wire.Delivered)
		deliver(wire.Delivered, 5, 5, wire.AckClient) // result is known
		deliver(wire.None, 6, 6, wire.AckOwner)
		if f := expect(t, c, wire.TypeDeliver); f.ID != 6 { // no repeated message was written
			t.Fatalf("got %d", f.ID)
		}
		rc.wait(t, 6, wire.Delivered)
		m := message(1, wire.AckOwner, "x")
		m.Instance, m.Ref = 8, 100 // each sender has its own ids
		if code := s.deliverCode(m, &rc, nil); code != wire.None {
			t.Fatal(code)
		}
		expect(t, c, wire.TypeDeliver)
		m.Epoch = s.Epoch() + 1
		if code := s.deliverCode(m, &rc, nil); code != wire.NotOwner {
			t.Errorf("another epoch: %v", code)
		}
		if _, twice := rc.count(); twice != 0 {
			t.Errorf("%d receipts given twice", twice)
		}
		if d := r.Stats().Drops(); d[DropDuplicate] != 2+maxRepeats+1 || d[DropOutOfOrder] != 1 || d[DropClosed] != 1 {
			t.Errorf("drops %v", d)
		}
	})
}

// TestDedupeModel compares the bounded memory with an unbounded one. Accepted ids must rise for
// each sender and never repeat. Only a message that was never accepted may get the result
// `overtaken`.
func TestDedupeModel(t *testing.T) {
	seed := seed.Of(t)
	rnd := rand.New(rand.NewPCG(seed, 1))
	const senders = 6
	d := dedupe{peers: recent.Map[uint64, *peer]{Limit: senders}, window: 8, maxAge: time.Hour}
	taken := make(map[wire.MessageID]bool)
	last := make(map[uint64]uint64)
	for range 20_000 {
		id := wire.MessageID{Instance: 1 + rnd.Uint64N(senders), Counter: 1}
		if n := last[id.Instance]; n > 0 {
			id.Counter = max(1, n+rnd.Uint64N(24)-16)
			if id.Counter > n+8 { // wrapped below zero
				id.Counter = 1
			}
		}
		v, p, s := d.look(id.Instance, id.Counter)
		switch v {
		case fresh:
			if taken[id] || id.Counter <= last[id.Instance] {
				t.Fatalf("%v let through, last %d", id, last[id.Instance])
			}
			open := &awaited{id: id}
			d.took(p, id.Instance, id.Counter, open)
			d.resolved(open, wire.Code(id.Counter%7))
			taken[id], last[id.Instance] = true, id.Counter
		case repeated:
			if !taken[id] || s.code != wire.Code(id.Counter%7) {
				t.Fatalf("%v called repeated with %v", id, s.code)
			}
		case overtaken:
			if taken[id] {
				t.Fatalf("%v was taken, called overtaken", id)
			}
		case forgotten:
			if id.Counter > last[id.Instance]-min(last[id.Instance], 3) {
				t.Fatalf("%v forgotten although recent (last %d)", id, last[id.Instance])
			}
		}
		if n := len(d.sender(id.Instance).seen); n > d.window {
			t.Fatalf("%d ids kept", n)
		}
	}
}

func TestDedupeBounds(t *testing.T) {
	d := dedupe{peers: recent.Map[uint64, *peer]{Limit: 3}, window: 4, maxAge: time.Minute}
	hear := func(instance uint64, want idState) {
		t.Helper()
		state, p, _ := d.look(instance, 1)
		if state != want {
			t.Fatalf("sender %d: %v, want %v", instance, state, want)
		}
		if state == fresh {
			d.took(p, instance, 1, nil)
		}
	}
	hear(1, fresh)
	for i := uint64(2); i <= 50; i++ {
		hear(i, fresh)
		hear(1, repeated) // frequent messages
		hear(1, repeated)
	}
	if n := d.peers.Len(); n > 6 {
		t.Errorf("%d senders", n)
	}
	hear(20, fresh) // forgotten
	d.age(time.Minute)
	hear(1, repeated)
	d.age(2*time.Minute - 1)
	d.age(2 * time.Minute)
	hear(20, fresh) // no message for too long
	hear(1, repeated)
	d.age(time.Hour)
	if d.age(2 * time.Hour); d.peers.Len() != 0 || d.last != nil {
		t.Error("not all forgotten")
	}
	hear(1, fresh)
}

func TestQueueBound(t *testing.T) {
	r := newRig(t, func(c *Config, n *fakeNode) { c.queueBytes, c.queueMost = 64<<10, 64<<10; n.mayNot.Store(true) })
	c := r.dial()
	s := r.login(c, "bob")
	var rc receipts
	if code := s.deliverCode(message(1, wire.AckOwner, strings.Repeat("x", 300_000)), &rc, nil); code != wire.None {
		t.Fatalf("one large message on an empty queue: %v", code)
	}
	if code := s.deliverCode(message(2, wire.AckOwner, "x"), &rc, nil); code != wire.Overloaded {
		t.Fatalf("behind it: %v", code)
	}
	r.node.mayNot.Store(false)
	r.Wake()
	expect(t, c, wire.TypeDeliver)
	rc.wait(t, 1, wire.Delivered)
	r.node.mayNot.Store(true)
	n := 0
	for s.deliverCode(message(uint64(3+n), wire.AckOwner, "xxxxxxxx"), &rc, nil) == wire.None {
		n++
	}
	if n < 300 || n > (64<<10)/itemCost {
		t.Errorf("%d small messages fit 64 KiB", n)
	}
	if code := s.deliverCode(message(1_000_000, wire.AckNone, strings.Repeat("x", wire.MaxPayload+1)), nil, nil); code != wire.TooLarge {
		t.Errorf("too large: %v", code)
	}
	s.Close(wire.Kicked, "")
	wait.Until(t, "all receipts", func() bool { k, _ := rc.count(); return k == n+1 })
	rc.wait(t, 3, wire.NotOwner)
	expectKick(t, c, wire.Kicked)
}

func TestUnwrittenMessagesAreRefusedBeforeTheFence(t *testing.T) {
	r := newRig(t, func(_ *Config, n *fakeNode) { n.mayNot.Store(true) })
	s := r.login(r.dial(), "bob")
	var rc receipts
	acks := []wire.AckMode{wire.AckOwner, wire.AckClient}
	for i, ack := range acks {
		if code := s.deliverCode(message(uint64(i+1), ack, "x"), &rc, nil); code != wire.None {
			t.Fatal(code)
		}
	}
	s.Close(wire.Replaced, "")
	<-s.Fenced()
	for i, ack := range acks {
		if code := rc.of(uint64(i + 1)); code != wire.NotOwner {
			t.Errorf("with ack %v, the receipt is %v", ack, code)
		}
	}
}

func TestUnackedBound(t *testing.T) {
	clock := newManualClock()
	r := newRig(t, func(c *Config, _ *fakeNode) { c.maxUnacked = 2; c.clock = clock; c.Idle = time.Hour })
	c := r.dial()
	s := r.login(c, "bob")
	var rc receipts
	for i := uint64(1); i <= 2; i++ {
		m := message(i, wire.AckClient, "")
		m.LeftMS = 1000
		if code := s.deliverCode(m, &rc, nil); code != wire.None {
			t.Fatal(code)
		}
		expect(t, c, wire.TypeDeliver)
	}
	if code := s.deliverCode(message(3, wire.AckClient, ""), &rc, nil); code != wire.Overloaded {
		t.Fatalf("third without an ack: %v", code)
	}
	clock.advance(2 * time.Second)
	wait.Until(t, "room", func() bool { return s.deliverCode(message(3, wire.AckClient, ""), &rc, nil) == wire.None })
	rc.wait(t, 1, wire.Timeout)
	rc.wait(t, 2, wire.Timeout)
	expect(t, c, wire.TypeDeliver) // a disconnect before the write would give another result
	c.hangUp()                     // written, never acknowledged
	rc.wait(t, 3, wire.Unknown)
}

func TestRemoveExpired(t *testing.T) {
	var q queue
	var gone []uint64
	var want strings.Builder
	c := q.room(1000)
	for i := range 20 {
		text := fmt.Sprintf("<%d>", i)
		var expires time.Duration
		if i%3 == 0 {
			expires = time.Duration(i + 1)
		}
		if expires == 0 || expires > 10 {
			want.WriteString(text)
		}
		q.added(c, append(c.buf, text...), item{p: &awaited{first: waiter{ref: uint64(i)}}, expires: expires})
	}
	if n := c.removeExpired(10, func(p *awaited) { gone = append(gone, p.first.ref) }); n != 4 || fmt.Sprint(gone) != "[0 3 6 9]" {
		t.Errorf("%d gone: %v", n, gone)
	}
	if string(c.buf) != want.String() || len(c.items) != 16 || c.items[15].end != len(c.buf) || c.expires != 13 {
		t.Errorf("left %q, %d items, expires %d", c.buf, len(c.items), c.expires)
	}
}

// deliverCode is Deliver for the tests that need no text.
func (s *Session) deliverCode(m *wire.Forward, to ownership.Receipt, cork *ownership.Cork) wire.Code {
	code, _ := s.Deliver(m, to, cork)
	return code
}

func TestDeliverSaysWhyItRefuses(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	s := r.login(c, "bob")
	keyed := message(1, wire.AckOwner, "x")
	keyed.Terms, keyed.ReInstance = wire.LiveTerms(true, false, false), 7
	if code, text := s.Deliver(keyed, &receipts{}, nil); code != wire.Refused || text != handover.TextNoKeys {
		t.Errorf("a request with a key: %v, %q", code, text)
	}

	refused := message(2, wire.AckClient, "x")
	if code, text := s.Deliver(refused, &receipts{}, nil); code != wire.None || text != "" {
		t.Fatalf("a message: %v, %q", code, text)
	}
	got := expect(t, c, wire.TypeDeliver)
	c.send(&wire.Frame{Type: wire.TypeAck, Instance: got.Instance, ID: got.ID, Code: wire.Refused})
	wait.Until(t, "a duplicate is refused", func() bool {
		code, text := s.Deliver(refused, &receipts{}, nil)
		return code == wire.Refused && strings.Contains(text, "already refused")
	})
}
