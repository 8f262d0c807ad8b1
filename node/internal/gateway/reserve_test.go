package gateway

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// TestReserve: clients that do not read share the memory beyond QueueBytes, and return it later.
func TestReserve(t *testing.T) {
	tier.Long(t, "fills large queues")
	const (
		sure, most, more = 64 << 10, 512 << 10, 600 << 10
		slack            = 10 << 10 // the next message of fill is larger than this
	)
	both(t, func(c *Config, n *fakeNode) {
		c.queueBytes, c.queueMost, c.queueReserve = sure, most, more
		n.mayNot.Store(true) // without a lease, nothing leaves the queues
	}, func(t *testing.T, r *rig, dial func() client) {
		var rc receipts
		held := func(s *Session, want int) {
			t.Helper()
			fill(t, s, &rc, wire.AckNone)
			s.mu.Lock()
			defer s.mu.Unlock()
			if n := s.writer.dlv.cost; n > want || n < want-slack-loan {
				t.Errorf("%s holds %d bytes, want about %d", s.Client(), n, want)
			}
		}
		a, b, c := r.login(dial(), "a"), r.login(dial(), "b"), r.login(dial(), "c")
		held(a, most)                  // 448 KiB borrowed
		held(b, sure+more-(most-sure)) // the rest
		held(c, sure)                  // the guaranteed part stays available
		a.Close(wire.Kicked, "")       // returns its loan
		<-a.Done()
		held(c, sure+(most-sure))
		for _, s := range []*Session{b, c} {
			s.Close(wire.Kicked, "")
			<-s.Done()
		}
		if n := r.reserve.Free(); n != more {
			t.Errorf("%d bytes of the reserve are left, want all %d", n, more)
		}
	})
}

// TestReserveGivenBack: a client that reads again after a burst returns its loan.
func TestReserveGivenBack(t *testing.T) {
	both(t, func(c *Config, _ *fakeNode) {
		c.queueBytes, c.queueMost, c.queueReserve = 64<<10, 1<<20, 4<<20
		c.writeTimeout = time.Minute
	}, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		var rc receipts
		last := fill(t, s, &rc, wire.AckNone)
		if n := r.reserve.Free(); n == 4<<20 {
			t.Fatal("nothing was borrowed")
		}
		for n := uint64(1); n <= last; n++ {
			if f := expect(t, c, wire.TypeDeliver); f.ID != n {
				t.Fatalf("message %d, want %d", f.ID, n)
			}
		}
		wait.Until(t, "the loan is given back", func() bool { return r.reserve.Free() == 4<<20 })
	})
}
