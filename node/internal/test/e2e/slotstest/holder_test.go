package slotstest

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/internal/transport/handover"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

func TestMain(m *testing.M) {
	tier.PackageCI()
	testcluster.Main(m)
}

// holder is a connection with slots. Several goroutines may send, and one may receive.
type holder struct {
	t    testing.TB
	conn net.Conn
	in   *wire.FrameReader

	fallSilent func() // ends its pings
}

func login(slot uint32, id string) *wire.Frame {
	return &wire.Frame{Type: wire.TypeLogin, Slot: slot, Client: id, Instance: wire.NewID(), Attempt: 1, Version: 1}
}

// connect logs a holder in with that frame. A fenced one renews its lease until the test ends.
func connect(t testing.TB, n *node.Node, own *wire.Frame) *holder {
	t.Helper()
	conn, err := net.Dial("tcp", n.Addrs().ClientTCP)
	if err != nil {
		t.Fatal(err)
	}
	return connectOver(t, conn, own)
}

func connectOver(t testing.TB, conn net.Conn, own *wire.Frame) *holder {
	t.Helper()
	_ = conn.SetDeadline(time.Now().Add(wait.Patience))
	h := &holder{t: t, conn: conn, in: wire.NewFrameReader(conn, 0)}
	own.Slots = 1
	h.send(own)
	h.expect(0, wire.TypeWelcome, wire.None)
	var pings sync.WaitGroup
	pinging, stop := context.WithCancel(t.Context())
	h.fallSilent = func() {
		stop()
		pings.Wait()
	}
	if own.Fenced != 0 {
		pings.Go(func() {
			for every := time.Tick(handover.Lease / 30); pinging.Err() == nil; <-every {
				h.send(&wire.Frame{Type: wire.TypePing, Sent: 1})
			}
		})
	}
	t.Cleanup(func() {
		h.fallSilent()
		h.send(&wire.Frame{Type: wire.TypeBye})
		for f := new(wire.Frame); h.in.Next(f) == nil; { // closing with unread bytes could lose the bye
		}
		_ = conn.Close()
	})
	return h
}

// send leaves it to the next read to tell of a broken connection.
func (h *holder) send(f *wire.Frame) { _, _ = h.conn.Write(wire.AppendFrame(nil, f)) }

// next returns the next frame that is neither pong nor waiting.
func (h *holder) next() *wire.Frame {
	h.t.Helper()
	for {
		var f wire.Frame
		if err := h.in.Next(&f); err != nil {
			h.t.Fatal(err)
		}
		if f.Type != wire.TypePong && f.Type != wire.TypeWaiting {
			return f.Clone()
		}
	}
}

func (h *holder) expect(slot uint32, want wire.Type, code wire.Code) *wire.Frame {
	h.t.Helper()
	f := h.next()
	if f.Slot != slot || f.Type != want || f.Code != code {
		h.t.Fatalf("want %v %v in slot %d, got %v %v in slot %d: %s", want, code, slot, f.Type, f.Code, f.Slot, f.Text)
	}
	return f
}

func (h *holder) hold(login *wire.Frame) wire.Epoch {
	h.t.Helper()
	h.send(login)
	return h.expect(login.Slot, wire.TypeWelcome, wire.None).Epoch
}

func (h *holder) step(slot, step uint32) {
	h.send(&wire.Frame{Type: wire.TypePing, Slot: slot, Handover: step})
}
