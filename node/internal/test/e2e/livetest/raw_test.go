package livetest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/test/kit/testcluster"
)

// TestLateMessage: a message that was on its way for longer than its time-out reaches nobody.
func TestLateMessage(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		bob := c.RawLogin(n, "bob", 1, 1)
		bob.Want(wire.TypeWelcome)
		alice := c.RawLogin(n, "alice", 2, 1)
		now := int64(alice.Want(wire.TypeWelcome).Clock)
		for id, tt := range map[uint64]struct {
			sent int64 // before now
			want wire.Code
		}{1: {50_100, wire.Timeout}, 2: {0, wire.Delivered}} {
			alice.Write(&wire.Frame{Type: wire.TypeSend, To: "bob", ID: id, Ack: wire.AckOwner, TimeoutMS: wire.Deadline(50_000, now-tt.sent)})
			if f := alice.Want(wire.TypeResult); f.ID != id || f.Code != tt.want {
				t.Errorf("sent %d ms ago: %+v, want %v", tt.sent, f, tt.want)
			}
		}
		if f := bob.Want(wire.TypeDeliver); f.ID != 2 || f.TimeoutMS > 50_000 {
			t.Errorf("bob got %+v", f)
		}
	})
}
