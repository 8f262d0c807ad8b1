package gateway

import (
	"context"
	"testing"
	"time"

	"imroute/mesh/wire"
	sdk "imroute/node/client"
	"imroute/testdata/kit/wait"
)

// TestRepeatedIDs shows to whom a repeated message id delivers nothing twice: to every client on
// one connection, and to the SDKs across connections. A client without an SDK that reconnects in
// between receives the message again.
func TestRepeatedIDs(t *testing.T) {
	send := func(t *testing.T, s *Session, counter uint64) {
		t.Helper()
		if code := s.deliverCode(message(counter, wire.AckNone, "hello"), nil, nil); code != wire.None {
			t.Fatal(code)
		}
	}
	t.Run("without an SDK", func(t *testing.T) {
		both(t, nil, func(t *testing.T, r *rig, dial func() client) {
			for range 2 { // the second connection receives message 1 again
				c := dial()
				s := r.login(c, "bob")
				for _, counter := range []uint64{1, 1, 2} {
					send(t, s, counter)
				}
				for _, want := range []uint64{1, 2} {
					if f := expect(t, c, wire.TypeDeliver); f.ID != want {
						t.Fatalf("message %d, want %d", f.ID, want)
					}
				}
				c.hangUp()
				<-s.Done()
			}
		})
	})
	t.Run("with the SDK", func(t *testing.T) {
		r := newRig(t, nil)
		tcp, _ := r.Addrs()
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		c, err := sdk.Dial(ctx, sdk.Config{Addrs: []string{tcp}, Client: "bob", DisableResume: true, BackoffMin: time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(ctx)
		var s *Session
		for last := uint64(2); last <= 3; last++ { // over two connections
			old := s
			wait.Until(t, "a session", func() bool { s = r.node.session(t, "bob"); return s != old && s.Epoch() != 0 })
			for _, counter := range []uint64{1, 1, last} {
				send(t, s, counter)
			}
			want := []uint64{last}
			if last == 2 {
				want = []uint64{1, last}
			}
			for _, counter := range want {
				if m, err := c.Receive(ctx); err != nil || m.ID.Counter != counter {
					t.Fatalf("message %v, want %d (%v)", m.ID, counter, err)
				}
			}
			s.Close(wire.Draining, "")
			<-s.Done()
		}
	})
}
