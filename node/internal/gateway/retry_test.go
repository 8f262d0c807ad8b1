package gateway

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport"
)

// Refused clients get different retry times, from the gateway and from the node.
func TestRetriesSpread(t *testing.T) {
	for rate, low := range map[int]uint32{0: 500, 100: 1000} { // ms
		g, err := New(Config{LoginRate: rate, Backend: &fakeNode{}, DevMode: true, TCP: "127.0.0.1:0"})
		if err != nil {
			t.Fatal(err)
		}
		seen := map[uint32]bool{}
		for range 100 {
			ms := g.retryMS()
			if ms < low || ms >= 3*low {
				t.Fatalf("rate %d: %d ms", rate, ms)
			}
			seen[ms] = true
		}
		if len(seen) < 50 {
			t.Errorf("rate %d: only %d different ones of 100", rate, len(seen))
		}
	}
	both(t, func(_ *Config, n *fakeNode) {
		n.login = func(context.Context, *Session, func(time.Duration)) (wire.Epoch, error) {
			return 0, wire.Errorf(wire.Busy, "changes hands too often")
		}
	}, func(t *testing.T, _ *rig, dial func() client) {
		c := dial()
		c.send(loginFrame("bob"))
		if k := expectKick(t, c, wire.Busy); k.RetryMS < 500 || k.RetryMS >= 1500 {
			t.Errorf("told to come back in %d ms", k.RetryMS)
		}
	})
}

// A node that has just begun to refuse clients sends short retry times. The times grow while the
// refusal lasts.
func TestComingBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startingGateway(t)
		check := func(low, high uint32) {
			t.Helper()
			for range 100 {
				if ms := g.kickFrame(wire.NoQuorum, "", transport.TCP).RetryMS; ms < low || ms > high {
					t.Fatalf("%v after the start: told %d ms, want %d to %d", g.now(), ms, low, high)
				}
			}
		}
		check(50, 150)
		time.Sleep(600 * time.Millisecond)
		check(300, 900)
		time.Sleep(time.Minute)
		check(500, 1500)
		g.SetAccepting(false, wire.NoQuorum) // no change: the retry times continue to grow
		check(500, 1500)
		g.SetAccepting(true, 0)
		time.Sleep(time.Minute)
		g.SetAccepting(false, wire.NoQuorum)
		check(50, 150)
	})
}

// startingGateway returns a gateway that waits for its first lease.
func startingGateway(t *testing.T) *Gateway {
	t.Helper()
	g, err := New(Config{TCP: "127.0.0.1:0", DevMode: true, Backend: &fakeNode{}, tuning: defaultTuning})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// mosquitto_sub, for one, ends if the node that it reconnects to refuses it.
func TestProtocolsWaitForANodeThatStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := startingGateway(t)
		check := func(what string, want wire.Code, after time.Duration) {
			t.Helper()
			began, got := time.Now(), wire.None
			if why := g.awaitAccepting(t.Context(), startWait); why != nil {
				got = why.Code
			}
			if took := time.Since(began); got != want || took != after {
				t.Errorf("%s: %v after %v, want %v after %v", what, got, took, want, after)
			}
		}
		time.AfterFunc(2*time.Second, func() { g.SetAccepting(true, wire.None) })
		check("the first lease", wire.None, 2*time.Second)
		g.SetAccepting(false, wire.Draining)
		check("draining", wire.Draining, 0)
		g.SetAccepting(false, wire.NoQuorum)
		check("no lease comes", wire.NoQuorum, startWait)
		check("the next client", wire.NoQuorum, 0)
	})
}
