package gateway

import (
	"context"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

func manual(clock *manualClock, more func(c *Config, n *fakeNode)) func(c *Config, n *fakeNode) {
	return func(c *Config, n *fakeNode) {
		c.clock = clock
		if more != nil {
			more(c, n)
		}
	}
}

// A login may wait for a fence. The online time starts at the end of the login.
func TestAgeCountsFromOpening(t *testing.T) {
	clock := newManualClock()
	r := newRig(t, manual(clock, func(_ *Config, n *fakeNode) {
		n.login = func(_ context.Context, s *Session, waiting func(time.Duration)) (wire.Epoch, error) {
			waiting(10 * time.Second)
			clock.advance(5 * time.Second)
			if age := s.Age(); age != 0 {
				t.Errorf("age %v before it is open", age)
			}
			return 7, nil
		}
	}))
	c := r.dial()
	c.send(loginFrame("bob"))
	expect(t, c, wire.TypeWaiting)
	expect(t, c, wire.TypeWelcome)
	s := r.node.session(t, "bob")
	before := clock.Now()
	clock.advance(2 * time.Second)
	if want := clock.Now().Sub(before); s.Age() != want {
		t.Errorf("age %v, want %v", s.Age(), want)
	}
}

func TestIdle(t *testing.T) {
	clock := newManualClock()
	r := newRig(t, manual(clock, nil))
	quiet, lively := r.dial(), r.dialWS()
	r.login(quiet, "quiet")
	s := r.login(lively, "lively")
	for range 10 {
		clock.advance(5 * time.Second)
		lively.send(&wire.Frame{Type: wire.TypePing})
		expect(t, lively, wire.TypePong)
		if at := s.g.now() - s.since; at < 30*time.Second {
			if r.Count() != 2 {
				t.Fatalf("closed after %v", at)
			}
		}
	}
	expectKick(t, quiet, wire.IdleTimeout)
	clock.advance(time.Minute)
	expectKick(t, lively, wire.IdleTimeout)
}

func TestHandshakeTimeout(t *testing.T) {
	both(t, nil, func(t *testing.T, _ *rig, _ func() client) {
		clock := newManualClock()
		r := newRig(t, manual(clock, nil))
		dial := func() client { return r.dial() }
		if t.Name() == "TestHandshakeTimeout/ws" {
			dial = func() client { return r.dialWS() }
		}
		c := dial()
		wait.Until(t, "the session's timer", func() bool {
			return slices.ContainsFunc(r.snapshot(), func(s *Session) bool {
				s.mu.Lock()
				defer s.mu.Unlock()
				return s.liveness.timer != nil
			})
		})
		clock.advance(9 * time.Second)
		if r.Stats().Connections.Load() != 1 {
			t.Fatal("closed early")
		}
		clock.advance(2 * time.Second)
		expectKick(t, c, wire.LoginTimeout)
	})
}

func TestLoginTimeout(t *testing.T) {
	r := newRig(t, func(c *Config, n *fakeNode) {
		c.LoginTimeout = 50 * time.Millisecond
		n.login = func(ctx context.Context, _ *Session, _ func(time.Duration)) (wire.Epoch, error) {
			<-ctx.Done()
			return 0, context.Cause(ctx)
		}
	})
	c := r.dial()
	c.send(loginFrame("bob"))
	expectKick(t, c, wire.LoginTimeout)
}

func TestCloseDuringLogin(t *testing.T) {
	began := make(chan *Session, 1)
	r := newRig(t, func(_ *Config, n *fakeNode) {
		n.login = func(ctx context.Context, s *Session, _ func(time.Duration)) (wire.Epoch, error) {
			s.deliverCode(&wire.Forward{Epoch: 1, Instance: 1, Counter: 1, From: "x"}, nil, nil)
			began <- s
			<-ctx.Done()
			return 1, nil // too late
		}
	})
	c := r.dial()
	c.send(loginFrame("bob"))
	s := <-began
	s.Close(wire.LeaseLost, "")
	<-s.Fenced()
	expectKick(t, c, wire.LeaseLost)
	<-s.Done()
	if st := r.Stats(); st.Logins[wire.LeaseLost].Load() != 1 || st.Logins[wire.OK].Load() != 0 {
		t.Errorf("logins %v", st.Logins.Read())
	}
}

func TestTokenEnds(t *testing.T) {
	clock := newManualClock()
	r := newRig(t, manual(clock, func(c *Config, _ *fakeNode) {
		checksTokens(t, c)
		c.Idle = time.Hour
	}))
	c := r.dial()
	f := loginFrame("")
	f.Token = token(t, wire.ClientID{Tenant: "acme", ID: "bob"}, clock.Now(), time.Minute)
	c.send(f)
	expect(t, c, wire.TypeWelcome)
	r.node.mu.Lock()
	if r.node.bySess[wire.ClientID{Tenant: "acme", ID: "bob"}] == nil {
		t.Error("client and tenant not taken from the token")
	}
	r.node.mu.Unlock()
	clock.advance(59 * time.Second)
	if r.Count() != 1 {
		t.Fatal("closed early")
	}
	clock.advance(2 * time.Second)
	expectKick(t, c, wire.TokenExpired)
	again := r.dial()
	again.send(f)
	expectKick(t, again, wire.TokenExpired)
}

func TestGoawayClosesLater(t *testing.T) {
	clock := newManualClock()
	r := newRig(t, manual(clock, nil))
	c := r.dial()
	s := r.login(c, "bob")
	s.Goaway(wire.Draining, 5*time.Second)
	if f := expect(t, c, wire.TypeGoaway); f.TimeoutMS != 5000 {
		t.Errorf("%+v", f)
	}
	clock.advance(4 * time.Second)
	if r.Count() != 1 {
		t.Fatal("closed early")
	}
	clock.advance(2 * time.Second)
	expectKick(t, c, wire.Draining)
}

// TestSupersededAfterGoaway: the log says who asked the client to move.
func TestSupersededAfterGoaway(t *testing.T) {
	for name, asked := range map[string]bool{"asked": true, "own": false} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, nil)
			c := r.dial()
			s := r.login(c, "bob")
			if asked {
				s.Goaway(wire.Draining, 5*time.Second)
				expect(t, c, wire.TypeGoaway)
			}
			s.Close(wire.Superseded, "a later connection")
			want := "a later connection"
			if asked {
				want = "it connected elsewhere, as this node had asked it to (draining)"
			}
			if f := expectKick(t, c, wire.Superseded); f.Text != want {
				t.Errorf("%q, want %q", f.Text, want)
			}
		})
	}
}
