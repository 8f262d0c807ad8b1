package node

import (
	"net"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// raw is a client without an SDK, for frames that the SDK would never send.
type raw struct {
	t    testing.TB
	conn net.Conn
	in   *wire.FrameReader
}

func rawLogin(t testing.TB, at *Node, id string, instance, attempt uint64) *raw {
	t.Helper()
	return rawLoginFrame(t, at, &wire.Frame{Type: wire.TypeLogin, Client: id, Instance: instance, Attempt: attempt, Version: wire.ProtocolVersion})
}

func rawLoginFrame(t testing.TB, at *Node, login *wire.Frame) *raw {
	t.Helper()
	conn, err := net.DialTimeout("tcp", at.Addrs().ClientTCP, patience)
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.SetDeadline(time.Now().Add(patience))
	r := &raw{t, conn, wire.NewFrameReader(conn, wire.MaxPayload)}
	t.Cleanup(func() {
		_ = conn.Close()
		r.in.Close()
	})
	r.write(login)
	return r
}

func (r *raw) write(f *wire.Frame) {
	r.t.Helper()
	if _, err := r.conn.Write(wire.AppendFrame(nil, f)); err != nil {
		r.t.Fatalf("writing %v: %v", f.Type, err)
	}
}

// want reads up to a frame of that type.
func (r *raw) want(typ wire.Type) *wire.Frame {
	r.t.Helper()
	for {
		var f wire.Frame
		if err := r.in.Next(&f); err != nil {
			r.t.Fatalf("waiting for %v: %v", typ, err)
		}
		if f.Type == typ {
			return f.Clone()
		}
	}
}

// TestLateMessage: a message that was on its way for longer than its time-out reaches nobody.
func TestLateMessage(t *testing.T) {
	c := newCluster(t)
	n := c.found("n1")
	bob := rawLogin(t, n, "bob", 1, 1)
	bob.want(wire.TypeWelcome)
	alice := rawLogin(t, n, "alice", 2, 1)
	now := int64(alice.want(wire.TypeWelcome).Clock)
	for id, tt := range map[uint64]struct {
		sent int64 // before now
		want wire.Code
	}{1: {50_100, wire.Timeout}, 2: {0, wire.Delivered}} {
		alice.write(&wire.Frame{Type: wire.TypeSend, To: "bob", ID: id, Ack: wire.AckOwner, TimeoutMS: wire.Deadline(50_000, now-tt.sent)})
		if f := alice.want(wire.TypeResult); f.ID != id || f.Code != tt.want {
			t.Errorf("sent %d ms ago: %+v, want %v", tt.sent, f, tt.want)
		}
	}
	if f := bob.want(wire.TypeDeliver); f.ID != 2 || f.TimeoutMS > 50_000 {
		t.Errorf("bob got %+v", f)
	}
}
