package gateway

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

func TestMovedClientMayStillAcknowledge(t *testing.T) {
	for name, want := range map[string]wire.Code{"in time": wire.Delivered, "never": wire.Unknown, "not asked to move": wire.Unknown} {
		t.Run(name, func(t *testing.T) {
			clock := newManualClock()
			r := newRig(t, manual(clock, nil))
			c := r.dial()
			s := r.login(c, "bob")
			if name != "not asked to move" {
				s.Goaway(wire.Draining, time.Minute)
				expect(t, c, wire.TypeGoaway)
			}
			var got receipts
			m := message(1, wire.AckClient, "hello")
			if code := s.deliverCode(m, &got, nil); code != wire.None {
				t.Fatal(code)
			}
			f := expect(t, c, wire.TypeDeliver)
			s.Close(wire.Superseded, "a later connection")
			for i, ack := range []wire.AckMode{wire.AckNone, wire.AckClient} {
				if code := s.deliverCode(message(uint64(2+i), ack, "for the next session"), &got, nil); code != wire.NotOwner {
					t.Errorf("a later message with ack %v gets %v", ack, code)
				}
			}
			switch name {
			case "in time":
				c.send(&wire.Frame{Type: wire.TypeAck, Instance: f.Instance, ID: f.ID})
			case "never":
				clock.advance(ackWait)
			}
			expectKick(t, c, wire.Superseded)
			<-s.Fenced()
			got.wait(t, m.Ref, want)
		})
	}
}

func TestLoginWaitsForANodeThatKnowsNoOther(t *testing.T) {
	for _, ready := range []bool{true, false} {
		clock := newManualClock()
		r := newRig(t, manual(clock, func(_ *Config, n *fakeNode) { n.alone.Store(true) }))
		r.SetAccepting(false, wire.NoQuorum)
		c := r.dial()
		c.send(loginFrame("bob"))
		wait.Until(t, "the login's timer", func() bool { return clock.hasTimerIn(restartWait) })
		if ready {
			r.SetAccepting(true, 0)
			expect(t, c, wire.TypeWelcome)
		} else {
			clock.advance(restartWait)
			expectKick(t, c, wire.NoQuorum)
		}
	}
}
