package gateway

import (
	"testing"
	"time"

	"imroute/mesh/wire"
)

// waitingNode has no lease, so its senders wait.
type waitingNode struct{ *fakeNode }

func (waitingNode) LeaseLeft() time.Duration { return 0 }

func (waitingNode) Send(s *Session, f *wire.Frame) {
	s.PongEarly()
	s.PongEarly()
	s.Ended(f.ID, wire.Outcome{Code: wire.Unavailable})
}

func TestNodeAsksForPatienceUnlessCutOff(t *testing.T) {
	setUp := func(c *Config, n *fakeNode) { c.Backend = waitingNode{n} }
	r := newRig(t, setUp)
	message := &wire.Frame{Type: wire.TypeSend, ID: 1, To: "bob", Ack: wire.AckOwner, Payload: []byte("hi")}

	old := r.dial()
	r.login(old, "old")
	old.send(message)
	expect(t, old, wire.TypeResult)

	c, login := r.dial(), loginFrame("new")
	login.Progress = 1
	c.send(login)
	expect(t, c, wire.TypeWelcome)
	for _, want := range []uint32{9000, 0} {
		c.send(message)
		early := expect(t, c, wire.TypePong).RetryMS
		expect(t, c, wire.TypeResult)
		c.send(&wire.Frame{Type: wire.TypePing})
		if answer := expect(t, c, wire.TypePong).RetryMS; early != want || answer != want {
			t.Errorf("cut off %v: retry_ms %d and %d, want %d", r.node.cutOff.Load(), early, answer, want)
		}
		r.node.cutOff.Store(true)
		r.onTick()
	}
}
