package client

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

// delayDials makes each connection but the first one take some time, and returns their count.
func delayDials(n *network, cfg *Config, delay time.Duration) *atomic.Int32 {
	var dials atomic.Int32
	cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if dials.Add(1) > 1 {
			select {
			case <-time.After(delay):
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		return n.dial(ctx, network, addr)
	}
	return &dials
}

func TestIdleClientLeavesSilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, seen := newNetwork(t, "a:1", "b:1"), newStates()
		cfg := n.config("a:1", "b:1")
		cfg.OnState, cfg.random = seen.on, func() float64 { return 0.999 }
		c := open(t, cfg, func() { n.nodes["a:1"].welcome(1) })
		start := time.Now()
		n.nodes["b:1"].welcome(2).deliver(2, 7, 1, wire.AckNone, "back")
		wantMessage(t, c, "back")
		if took := time.Since(start); took > 14*time.Second {
			t.Errorf("back after %s", took)
		}
		seen.want(t, Connected)
		if st := seen.want(t, Closed); st.Code != wire.IdleTimeout || !st.Retrying {
			t.Errorf("state %v", st)
		}
		seen.want(t, Connected)
		shut(t, c)
	})
}

func TestClientOutlastsAStall(t *testing.T) {
	for sends := range 2 {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, "a:1", "b:1")
			cfg := n.config("a:1", "b:1")
			dials := delayDials(n, &cfg, time.Hour)
			var fc *fakeConn
			c := open(t, cfg, func() { fc = n.nodes["a:1"].welcome(1) })
			asyncResults(t, c, wire.AckOwner, sends)
			time.Sleep(stall)
			before := dials.Load()
			for id := range uint64(60) {
				fc.deliver(1, 7, id+1, wire.AckNone, "still there")
				wantMessage(t, c, "still there")
				time.Sleep(time.Second)
			}
			if more := dials.Load() - before; more != 0 {
				t.Errorf("%d connections after the stall", more)
			}
			shut(t, c)
		})
	}
}

func TestRefusedSpareLoginKeepsTheSession(t *testing.T) {
	for _, code := range []wire.Code{wire.Busy, wire.BadToken} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, "a:1")
			var fc *fakeConn
			c := open(t, n.config("a:1"), func() { fc = n.nodes["a:1"].welcome(1) })
			n.nodes["a:1"].refuse(wire.Frame{Code: code})
			synctest.Wait()
			fc.deliver(1, 7, 1, wire.AckNone, "still there")
			wantMessage(t, c, "still there")
			time.Sleep(5 * time.Second)
			if got := n.dialed(); len(got) != 2 {
				t.Errorf("after %s: dialed %v", code, got)
			}
			shut(t, c)
		})
	}
}

// The first late pong costs one connection, which sends no login.
func TestIdleClientLearnsItsRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1")
		cfg := n.config("a:1", "b:1")
		dials := delayDials(n, &cfg, 2*time.Second)
		var fc *fakeConn
		c := open(t, cfg, func() { fc = n.nodes["a:1"].welcome(1) })
		for range 10 {
			<-fc.frames
			time.Sleep(4 * time.Second)
			fc.send(wire.Frame{Type: wire.TypePong})
		}
		n.nodes["b:1"].accept().wantGone()
		if dials.Load() != 2 {
			t.Errorf("%d connections", dials.Load())
		}
		shut(t, c)
	})
}

func TestSilenceEndsClientWithoutReconnect(t *testing.T) {
	for sends, want := range []time.Duration{20 * time.Second, 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, "a:1")
			cfg := n.config("a:1")
			cfg.DisableReconnect = true
			c := open(t, cfg, func() { n.nodes["a:1"].welcome(1) })
			start := time.Now()
			asyncResults(t, c, wire.AckOwner, sends)
			<-c.Done()
			wantCode(t, c.Err(), wire.IdleTimeout)
			if took := time.Since(start); took.Round(time.Second) != want {
				t.Errorf("with %d sends: ended after %s", sends, took)
			}
		})
	}
}

func TestSilenceIsNoticedAfterAFullInbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1")
		cfg := n.config("a:1", "b:1")
		cfg.Timeout, cfg.ReceiveBuffer = time.Minute, 1
		var fc *fakeConn
		c := open(t, cfg, func() { fc = n.nodes["a:1"].welcome(1) })
		fc.deliver(1, 7, 1, wire.AckNone, "fills the inbox")
		synctest.Wait()
		asyncResults(t, c, wire.AckOwner, 1)
		synctest.Wait()
		wantMessage(t, c, "fills the inbox")
		start := time.Now()
		n.nodes["b:1"].welcome(2)
		if took := time.Since(start); took.Round(time.Second) != askAfter+answerWithin {
			t.Errorf("another login after %s", took)
		}
		shut(t, c)
	})
}

func TestTimeoutsKeepTheBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, seen := newNetwork(t, "a:1"), newStates()
		cfg := n.config("a:1")
		cfg.OnState = seen.on
		delayDials(n, &cfg, time.Hour)
		c := open(t, cfg, func() { n.nodes["a:1"].welcome(1) })
		seen.want(t, Connected)
		var pause time.Duration
		for range 10 {
			next := seen.want(t, Closed).After
			if next < pause {
				t.Errorf("a pause of %s after one of %s", next, pause)
			}
			pause = next
		}
		if pause < 2*time.Second {
			t.Errorf("the last pause is %s", pause)
		}
		shut(t, c)
	})
}

func TestClientIsPatientWithABusyNode(t *testing.T) {
	for _, test := range []struct {
		pongs []uint32 // their retry_ms, two seconds apart
		want  time.Duration
	}{
		{[]uint32{0}, 3 * time.Second},
		{[]uint32{9000}, 12 * time.Second},
		{[]uint32{9000, 9000}, 14 * time.Second},
		{[]uint32{9000, 0}, 5 * time.Second},
		{[]uint32{1 << 31}, 13 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, "a:1", "b:1")
			cfg := n.config("a:1", "b:1")
			cfg.Timeout, cfg.random = time.Minute, func() float64 { return 0.999 }
			var fc *fakeConn
			c := open(t, cfg, func() { fc = n.nodes["a:1"].welcome(1) })
			start := time.Now()
			asyncResults(t, c, wire.AckOwner, 1)
			for _, ms := range test.pongs {
				synctest.Wait()
				fc.send(wire.Frame{Type: wire.TypePong, RetryMS: ms})
				time.Sleep(2 * time.Second)
			}
			n.nodes["b:1"].welcome(2)
			if took := time.Since(start); (took - test.want).Abs() > time.Second {
				t.Errorf("after the pongs %v: another login after %s, want %s", test.pongs, took, test.want)
			}
			shut(t, c)
		})
	}
}

func TestLoginTimesGrowAfterTwoSlowAddresses(t *testing.T) {
	times := newLoginTimes(new(Config))
	for i, want := range []time.Duration{10, 10, 20, 40, 60, 60} {
		if _, login := times.next(); login != want*time.Second {
			t.Errorf("login %d may take %s", i, login)
		}
		times.tooSlow(15, false) // a dead machine says nothing about the others
		times.tooSlow(15, true)
	}
}
