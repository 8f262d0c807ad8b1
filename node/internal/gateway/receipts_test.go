package gateway

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

func (r *rig) loginWithReceipts(c client) *Session {
	r.t.Helper()
	login := loginFrame("bob")
	login.Receipts = 1
	c.send(login)
	if welcome := expect(r.t, c, wire.TypeWelcome); welcome.Receipts == 0 {
		r.t.Fatalf("the welcome is %+v", welcome)
	}
	return r.node.session(r.t, "bob")
}

// write delivers messages, and reads them at the client.
func write(t *testing.T, s *Session, c client, to *receipts, messages ...*wire.Forward) {
	t.Helper()
	for _, m := range messages {
		if code := s.deliverCode(m, to, nil); code != wire.None {
			t.Fatal(code)
		}
		expect(t, c, wire.TypeDeliver)
	}
}

// acknowledge returns when the node has handled the ack.
func acknowledge(t *testing.T, c client, counter uint64) {
	t.Helper()
	c.send(&wire.Frame{Type: wire.TypeAck, Instance: 7, ID: counter})
	c.send(&wire.Frame{Type: wire.TypePing})
	expect(t, c, wire.TypePong)
}

func TestReceiptCoversEarlierMessages(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.loginWithReceipts(c)
		var rc receipts
		write(t, s, c, &rc,
			message(1, wire.AckOwner, ""), message(2, wire.AckClient, ""), message(3, wire.AckOwner, ""), message(4, wire.AckOwner, ""))
		acknowledge(t, c, 99)
		if n, _ := rc.count(); n != 0 {
			t.Fatalf("%d results without a receipt", n)
		}
		acknowledge(t, c, 3)
		for counter, want := range map[uint64]wire.Code{1: wire.Delivered, 2: wire.None, 3: wire.Delivered, 4: wire.None} {
			if got := rc.of(counter); got != want {
				t.Errorf("message %d has the result %v, want %v", counter, got, want)
			}
		}
		c.hangUp()
		rc.wait(t, 4, wire.Unknown)
	})
}

func TestRefusalConcernsOnlyItsMessage(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.loginWithReceipts(c)
		var rc receipts
		first, dropped, last := message(1, wire.AckOwner, ""), message(2, wire.AckOwner, ""), message(3, wire.AckOwner, "")
		write(t, s, c, &rc, first, dropped, last)
		c.send(&wire.Frame{Type: wire.TypeAck, Instance: 7, ID: 2, Code: wire.Refused})
		rc.wait(t, 2, wire.Refused)
		if got := rc.of(1); got != wire.None {
			t.Errorf("the earlier message has the result %v", got)
		}
		acknowledge(t, c, 3)
		rc.wait(t, 1, wire.Delivered)
		rc.wait(t, 3, wire.Delivered)
		if _, twice := rc.count(); twice != 0 {
			t.Errorf("%d messages have two results", twice)
		}
	})
}

// A session that is about to end waits for as long as it expects a receipt.
func TestNoReceiptIsExpectedForARefusedMessage(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	s := r.loginWithReceipts(c)
	var rc receipts
	write(t, s, c, &rc, message(1, wire.AckOwner, ""), message(2, wire.AckOwner, ""))
	c.send(&wire.Frame{Type: wire.TypeAck, Instance: 7, ID: 2, Code: wire.Refused})
	acknowledge(t, c, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.outcomes.expectsAck() {
		t.Error("the session expects a receipt, although both messages have their results")
	}
}

func TestRefusalInABundle(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		holder := loginFrame("holder")
		holder.Slots, holder.Bundles = 1, 1
		c.send(holder)
		expect(t, c, wire.TypeWelcome)
		login := slotLogin(1, "bob")
		login.Receipts = 1
		var rc receipts
		write(t, r.hold(c, login), c, &rc, message(1, wire.AckOwner, ""))
		c.send(&wire.Frame{Type: wire.TypeAck, ToSlots: []uint32{1}, Instance: 7, ID: 1, Code: wire.Refused})
		rc.wait(t, 1, wire.Refused)
	})
}

func TestWriteCountsWithoutReceipts(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	var rc receipts
	write(t, r.login(c, "bob"), c, &rc, message(1, wire.AckOwner, ""))
	rc.wait(t, 1, wire.Delivered)
}

func TestOnlyTheSameInstanceGetsARepeat(t *testing.T) {
	for end, want := range map[wire.Code]wire.Code{wire.Superseded: wire.Superseded, wire.Replaced: wire.Unknown} {
		r := newRig(t, nil)
		c := r.dial()
		s := r.loginWithReceipts(c)
		var rc receipts
		request := message(2, wire.AckOwner, "")
		request.Kind, request.To = wire.ToService, "clock"
		write(t, s, c, &rc, message(1, wire.AckOwner, ""), request)
		s.Close(end, "")
		rc.wait(t, 1, want)
		rc.wait(t, 2, wire.Unknown)
		c.hangUp()
	}
}

func TestUnconfirmedMessagesAreBounded(t *testing.T) {
	clock := newManualClock()
	r := newRig(t, func(c *Config, _ *fakeNode) { c.clock, c.Idle = clock, time.Hour })
	c := r.dial()
	s := r.loginWithReceipts(c)
	var rc receipts
	const batch = 1024
	for first := uint64(1); first <= maxUnconfirmed; first += batch {
		for counter := first; counter < first+batch; counter++ {
			m := message(counter, wire.AckOwner, "")
			m.LeftMS = 1000
			if code := s.deliverCode(m, &rc, nil); code != wire.None {
				t.Fatal(counter, code)
			}
		}
		for range batch {
			expect(t, c, wire.TypeDeliver)
		}
	}
	next := message(maxUnconfirmed+1, wire.AckOwner, "")
	if code := s.deliverCode(next, &rc, nil); code != wire.Overloaded {
		t.Fatalf("beyond the limit: %v", code)
	}
	clock.advance(2 * time.Second)
	wait.Until(t, "room", func() bool { return s.deliverCode(next, &rc, nil) == wire.None })
	rc.wait(t, 1, wire.Timeout)
	c.hangUp()
}

func TestTakeoverWaitsForAReceipt(t *testing.T) {
	r := newRig(t, func(c *Config, _ *fakeNode) { c.clock = newManualClock() })
	c := r.dial()
	s := r.loginWithReceipts(c)
	var rc receipts
	write(t, s, c, &rc, message(1, wire.AckOwner, ""))
	s.Close(wire.Replaced, "by a newer login")
	if code := s.deliverCode(message(2, wire.AckOwner, ""), &rc, nil); code != wire.NotOwner {
		t.Errorf("a later message gets %v", code)
	}
	c.send(&wire.Frame{Type: wire.TypeAck, Instance: 7, ID: 1})
	rc.wait(t, 1, wire.Delivered)
	if kick := expectKick(t, c, wire.Replaced); kick.Text != "by a newer login" {
		t.Errorf("the kick says %q", kick.Text)
	}
}
