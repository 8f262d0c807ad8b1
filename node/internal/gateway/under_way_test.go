package gateway

import (
	"fmt"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// TestFramesUnderWay: clients that each send most of a large message take no more memory than the
// reserve has. The others are told to try again.
func TestFramesUnderWay(t *testing.T) {
	const reserve, clients = 4 << 20, 12
	r := newRig(t, func(c *Config, n *fakeNode) {
		c.queueReserve = reserve
		n.send = func(s *Session, f *wire.Frame) { s.Result(f.ID, wire.Delivered, "", "") }
	})
	large := wire.AppendFrame(nil, &wire.Frame{Type: wire.TypeSend, To: "x", ID: 1, Payload: make([]byte, 1<<20)})
	last := len(large) - 1
	var all []*tcpClient
	for i := range clients {
		c := r.dial()
		r.login(c, fmt.Sprint(i))
		c.write(large[:last])
		all = append(all, c)
	}
	wait.Until(t, "no room for another one", func() bool { return r.reserve.Free() < 1<<20 })
	codes := map[wire.Code]int{}
	for _, c := range all {
		c.write(large[last:])
		codes[expect(t, c, wire.TypeResult).Code]++
		c.send(&wire.Frame{Type: wire.TypeSend, To: "x", ID: 2, Payload: []byte("small")})
		if f := expect(t, c, wire.TypeResult); f.ID != 2 || f.Code != wire.Delivered {
			t.Errorf("behind it: %+v", f)
		}
	}
	if codes[wire.Delivered] == 0 || codes[wire.Overloaded] == 0 || len(codes) != 2 {
		t.Errorf("results %v, want some delivered and the others overloaded", codes)
	}
	wait.Until(t, "the room is free again", func() bool { return r.reserve.Free() == reserve })
}

// TestLongLogin: before the login, a client can make the node keep no more than a header.
func TestLongLogin(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		f := loginFrame("bob")
		f.Token = strings.Repeat("x", wire.MaxLoginHeader)
		c.send(f)
		expectKick(t, c, wire.ProtocolError)
	})
}

// TestMarksUnderWay: read marks wait for the store in memory that all clients share. One client
// cannot take all of it.
func TestMarksUnderWay(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	r.login(c, "bob")
	const most = openMost / openCost
	var marks []byte
	for id := range uint64(most + 1) {
		marks = wire.AppendFrame(marks, &wire.Frame{Type: wire.TypeMark, To: "nobody", Seq: 1, ID: id + 1})
	}
	c.write(marks)
	if f := expect(t, c, wire.TypeResult); f.ID != most+1 || f.Code != wire.Overloaded {
		t.Errorf("the first result: %+v", f)
	}
}
