package gateway

import (
	"context"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// A client that logs in again still owes what it used up before.
func TestDebtOutlivesTheSession(t *testing.T) {
	clock := newManualClock()
	both(t, manual(clock, func(c *Config, _ *fakeNode) { c.Limits = Limiting{ClientRate: 4} }), func(t *testing.T, r *rig, dial func() client) {
		for round := range 3 {
			c := dial()
			s := r.login(c, "bob")
			for id := uint64(1); id <= 4; id++ {
				c.send(&wire.Frame{Type: wire.TypeSend, To: "x", ID: id})
			}
			c.send(&wire.Frame{Type: wire.TypePing})
			var f wire.Frame
			refused := 0
			for f.Type != wire.TypePong {
				if err := c.recv(&f); err != nil {
					t.Fatal(err)
				}
				if f.Code == wire.RateLimited {
					refused++
				}
			}
			if want := min(4*round, 4); refused != want {
				t.Errorf("login %d: %d refused, want %d", round, refused, want)
			}
			c.hangUp()
			<-s.Done()
		}
	})
}

// Connections without a login use nothing of the limit of logins.
func TestStrangersUseNoLogins(t *testing.T) {
	both(t, manual(newManualClock(), func(c *Config, _ *fakeNode) { c.LoginRate = 1 }), func(t *testing.T, r *rig, dial func() client) {
		for range 5 {
			dial().hangUp()
		}
		r.login(dial(), "a")
		r.login(dial(), "b")
	})
}

// One client can have a limited number of bytes under way. With the outcomes, the room is free
// again.
func TestMessagesWithoutOutcome(t *testing.T) {
	const each = openMost / 16
	payload := []byte(strings.Repeat("x", each-openCost))
	var sent []uint64
	r := newRig(t, func(_ *Config, n *fakeNode) {
		n.send = func(_ *Session, f *wire.Frame) { sent = append(sent, f.ID) } // the read goroutine
	})
	c := r.dial()
	s := r.login(c, "bob")
	send := func(id uint64) {
		c.send(&wire.Frame{Type: wire.TypeSend, To: "x", ID: id, Ack: wire.AckOwner, Payload: payload})
	}
	for id := uint64(1); id <= 17; id++ {
		send(id)
	}
	if f := expect(t, c, wire.TypeResult); f.ID != 17 || f.Code != wire.Overloaded {
		t.Fatalf("%+v", f)
	}
	s.Ended(1, wire.Outcome{Code: wire.Delivered})
	expect(t, c, wire.TypeResult)
	send(18)
	c.send(&wire.Frame{Type: wire.TypePing})
	expect(t, c, wire.TypePong)
	if len(sent) != 17 || sent[16] != 18 {
		t.Errorf("sent: %v", sent)
	}
}

// A WebSocket library may ping a session to which nothing was written for long.
func TestPingAfterSilence(t *testing.T) {
	r := newRig(t, nil)
	c := r.dialWS()
	s := r.login(c, "bob")
	wait.Until(t, "the end of the writer", func() bool { return r.writers() == 0 })
	s.mu.Lock()
	s.out.(*socket).writeBy = longAgo // the deadline of the last write
	s.conn.setWriteDeadline(longAgo)
	s.mu.Unlock()
	reader := c.ws.CloseRead(t.Context())
	if err := c.ws.Ping(reader); err != nil {
		t.Error(err)
	}
}

// A ping may arrive together with a frame whose answer starts a writer. That writer has set no
// deadline yet.
func TestPingBeforeWriterRuns(t *testing.T) {
	r := newRig(t, nil)
	c := r.dialWS()
	s := r.login(c, "bob")
	wait.Until(t, "the end of the writer", func() bool { return r.writers() == 0 })
	s.mu.Lock()
	s.out.(*socket).writeBy = longAgo
	s.conn.setWriteDeadline(longAgo)
	s.writer.writing = true // wakeLocked, without the goroutine
	s.g.wg.Add(1)
	s.mu.Unlock()
	defer s.out.(*socket).writeLoop()
	ctx, cancel := context.WithTimeout(c.ws.CloseRead(t.Context()), patience)
	defer cancel()
	if err := c.ws.Ping(ctx); err != nil {
		t.Error(err)
	}
}
