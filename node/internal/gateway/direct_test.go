//go:build unix

package gateway

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport/direct"
	"imroute/testdata/kit/wait"
)

var lonePayload = strings.Repeat("x", direct.MaxBytes/2)

// loneLine is a client whose messages come one at a time.
type loneLine struct {
	*rig
	client   client
	session  *Session
	receipts receipts
	last     uint64
}

// withFullSocket runs a test on each transport, after direct writes have filled the socket.
func withFullSocket(t *testing.T, run func(*testing.T, *loneLine)) {
	fill := func(t *testing.T, r *rig, dial func() client) {
		l := &loneLine{rig: r, client: dial()}
		l.session = r.login(l.client, "bob")
		wait.Until(t, "the end of the welcome's writer", func() bool { return r.writers() == 0 })
		for l.deliver() {
		}
		if l.last < 4 {
			t.Fatalf("message %d was left to a writer, although the socket has room", l.last)
		}
		run(t, l)
	}
	both(t, nil, fill)
	t.Run("tls", func(t *testing.T) {
		r := newRig(t, func(c *Config, _ *fakeNode) { c.TLS = &tls.Config{Certificates: []tls.Certificate{selfSigned(t)}} })
		r.tls = &tls.Config{InsecureSkipVerify: true}
		fill(t, r, func() client { return r.dial() })
	})
}

// deliver gives the session a message as if after a long silence, and reports whether this goroutine wrote it.
func (l *loneLine) deliver() bool {
	l.session.mu.Lock()
	l.session.out.(*socket).rhythm, l.directWrites = direct.Rhythm{}, direct.Budget{}
	l.session.mu.Unlock()
	l.last++
	var cork ownership.Cork
	if code := l.session.deliverCode(message(l.last, wire.AckOwner, lonePayload), &l.receipts, &cork); code != wire.None {
		l.t.Fatal(code)
	}
	cork.Release()
	return l.receipts.of(l.last) == wire.Delivered
}

func (l *loneLine) expect(from, to uint64) {
	l.t.Helper()
	for id := from; id <= to; id++ {
		if f := expect(l.t, l.client, wire.TypeDeliver); f.ID != id || string(f.Payload) != lonePayload {
			l.t.Fatalf("got message %d with %d bytes, want %d", f.ID, len(f.Payload), id)
		}
	}
}

func TestWriterFinishesADirectWrite(t *testing.T) {
	withFullSocket(t, func(t *testing.T, l *loneLine) {
		l.deliver()
		l.expect(1, l.last)
		l.receipts.wait(t, l.last-1, wire.Delivered)
		l.receipts.wait(t, l.last, wire.Delivered)
	})
}

func TestFenceEndsADirectWrite(t *testing.T) {
	withFullSocket(t, func(t *testing.T, l *loneLine) {
		l.session.Close(wire.Superseded, "")
		<-l.session.Fenced()
		code := l.receipts.of(l.last)
		l.expect(1, l.last-1)
		var f wire.Frame
		arrived := l.client.recv(&f) == nil && f.Type == wire.TypeDeliver
		if code == wire.None || arrived != (code == wire.Delivered) {
			t.Errorf("the last message was reported as %v; arrived: %v", code, arrived)
		}
	})
}

func TestDirectWriteNeedsTheLease(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	l := &loneLine{rig: r, client: c, session: r.login(c, "bob")}
	wait.Until(t, "the end of the welcome's writer", func() bool { return r.writers() == 0 })
	none := func() time.Duration { return 0 }
	r.node.lease.Store(&none)
	l.deliver()
	c.send(&wire.Frame{Type: wire.TypePing})
	expect(t, c, wire.TypePong)
	r.node.lease.Store(nil)
	r.Wake()
	l.expect(1, 1)
}

// A fan-out to thousands holds its cork for a while, and must not delay other messages to its members.
func TestCorkHoldsOnlyItsOwnMessages(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	l := &loneLine{rig: r, client: c, session: r.login(c, "bob"), last: 1}
	wait.Until(t, "the end of the welcome's writer", func() bool { return r.writers() == 0 })
	var fanOut ownership.Cork
	defer fanOut.Release()
	l.session.deliverCode(message(1, wire.AckNone, lonePayload), nil, &fanOut)
	l.deliver()
	l.expect(1, 2)
}
