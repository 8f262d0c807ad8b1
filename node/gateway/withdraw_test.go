package gateway

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history/removed"
	"imroute/node/own"
	"imroute/testdata/wait"
)

func TestWithdrawnTextsLeaveTheQueue(t *testing.T) {
	both(t, parked, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		for seq := uint64(1); seq <= 4; seq++ {
			s.QueueShared(wire.NewShared(stored(seq, 100)))
		}
		for i, from := range []string{"eve/phone", "ann"} {
			m := &wire.Forward{From: from, To: "lobby", Kind: wire.ToGroup, Instance: uint64(20 + i), Counter: 1, Payload: []byte("live")}
			s.DeliverCast(own.NewCast(m, 0, nil))
		}
		r.Withdraw(removed.SetOf(
			removed.Notice{User: "bob", With: "alice", Seq: 1, Earlier: true},
			removed.Notice{User: "alice", With: "bob", Seq: 3},
			removed.Notice{User: "alice", With: "bob", Group: true, Seq: 2},
			removed.Notice{Tenant: "other", User: "alice"},
			removed.Notice{User: "eve"},
		))
		r.unpark()
		for i, gone := range []bool{true, false, true, false} {
			if f := expect(t, c, wire.TypeDeliver); f.Seq != uint64(i+1) || (f.Code == wire.Gone) != gone || (len(f.Payload) == 0) != gone {
				t.Errorf("message %d: %+v", i+1, f)
			}
		}
		if f := expect(t, c, wire.TypeDeliver); f.From != "ann" {
			t.Errorf("got %+v", f)
		}
		wait.Until(t, "the queue counts nothing", func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.dlv.cost == 0
		})
	})
}
