package gateway

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// TestClosedConnectionEndsLogin: a login that waits for a fence ends with its connection.
func TestClosedConnectionEndsLogin(t *testing.T) {
	both(t, func(c *Config, n *fakeNode) {
		c.LoginTimeout = time.Hour
		n.login = func(ctx context.Context, _ *Session, waiting func(time.Duration)) (wire.Epoch, error) {
			waiting(time.Hour)
			<-ctx.Done()
			return 0, ctx.Err()
		}
	}, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		c.send(loginFrame("bob"))
		expect(t, c, wire.TypeWaiting)
		s := r.node.session(t, "bob")
		if s.Abandoned() {
			t.Error("abandoned while the client waits")
		}
		c.hangUp()
		wait.Until(t, "the login ends", s.gone)

		if runtime.GOOS != "linux" {
			return // only there the end of a connection shows before its last bytes are read
		}
		c = dial()
		c.send(loginFrame("eve"))
		c.send(&wire.Frame{Type: wire.TypeSend, To: "x", ID: 1})
		expect(t, c, wire.TypeWaiting)
		c.hangUp()
		wait.Until(t, "the end shows after a frame that waits", r.node.session(t, "eve").Abandoned)
	})
}

// TestReplacedSessionSendsNothing: frames that were read ahead are dropped with the session.
func TestReplacedSessionSendsNothing(t *testing.T) {
	var sent atomic.Int64
	r := newRig(t, func(_ *Config, n *fakeNode) {
		n.send = func(s *Session, _ *wire.Frame) {
			sent.Add(1)
			s.Close(wire.Replaced, "")
		}
	})
	c := r.dial()
	s := r.login(c, "bob")
	var frames []byte
	for id := range uint64(10) {
		frames = wire.AppendFrame(frames, &wire.Frame{Type: wire.TypeSend, To: "x", ID: id + 1})
	}
	c.write(frames)
	expectKick(t, c, wire.Replaced)
	wait.Until(t, "the session ends", s.gone)
	if n := sent.Load(); n != 1 {
		t.Errorf("%d messages were sent on, want only the one before the takeover", n)
	}
}
