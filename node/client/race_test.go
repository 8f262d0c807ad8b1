package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

// racing is config for a network in which no address that begins with "gone" answers.
func (n *network) racing(addrs ...string) Config {
	cfg := n.config(addrs...)
	cfg.ConcurrentDials = true
	cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := n.dial(ctx, network, addr)
		if strings.HasPrefix(addr, "gone") {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return conn, err
	}
	return cfg
}

// delay makes each dial of addr take so long, in virtual time.
func delay(cfg *Config, addr string, by time.Duration) {
	dial := cfg.DialContext
	cfg.DialContext = func(ctx context.Context, network, to string) (net.Conn, error) {
		if to == addr {
			select {
			case <-time.After(by):
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		return dial(ctx, network, to)
	}
}

func (n *network) remove(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.nodes, addr)
}

func tenAddresses(prefix string) (addrs []string) {
	for i := range 10 {
		addrs = append(addrs, fmt.Sprintf("%s%d:1", prefix, i))
	}
	return addrs
}

// welcomeNaming accepts the next login, and names other nodes.
func (nd *fakeNode) welcomeNaming(epoch wire.Epoch, addrs []string) *fakeConn {
	nd.t.Helper()
	fc := nd.accept()
	fc.want(wire.TypeLogin)
	fc.send(wire.Frame{Type: wire.TypeWelcome, Revision: wire.NodeRevision, Epoch: epoch, Node: "node-" + nd.addr, Addr: nd.addr, Addrs: addrs})
	return fc
}

// The durations are in virtual time.
func TestFormerNodesDelayNoReturn(t *testing.T) {
	const restart = 900 * time.Millisecond
	for _, tc := range []struct {
		name, former string
		configured   []string
		returnsTo    string
		within       time.Duration
	}{
		{"to a configured node", "gone", []string{"a:1", "b:1"}, "b:1", 50*time.Millisecond + stagger},
		{"to the restarted node", "gone", []string{"a:1"}, "a:1", restart * 6 / 5},
		{"past addresses that refuse", "closed", []string{"a:1", "b:1"}, "b:1", 50 * time.Millisecond},
	} {
		for seed := range uint64(20) {
			t.Run(fmt.Sprint(tc.name, "/", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					n := newNetwork(t, tc.configured...)
					cfg := n.racing(tc.configured...)
					cfg.random = rand.New(rand.NewPCG(seed, 0)).Float64
					var fc *fakeConn
					c := open(t, cfg, func() { fc = n.nodes["a:1"].welcomeNaming(1, tenAddresses(tc.former)) })
					defer shut(t, c)
					next, crashed := n.nodes[tc.returnsTo], time.Now()
					n.remove("a:1")
					fc.conn.Close()
					if tc.returnsTo == "a:1" {
						time.Sleep(restart)
						next = n.add("a:1")
					}
					next.welcome(2)
					if took := time.Since(crashed); took > tc.within {
						t.Errorf("back after %s, want %s; dialled %v", took, tc.within, n.dialed())
					}
				})
			})
		}
	}
}

func TestOnlyTheFirstConnectionLogsIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1")
		cfg := n.racing("a:1", "b:1")
		cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == "a:1" {
				<-ctx.Done() // it connects just when it has lost
			}
			return n.dial(ctx, network, addr)
		}
		c := open(t, cfg, func() { n.nodes["b:1"].welcome(1) })
		defer shut(t, c)
		if f := n.nodes["a:1"].accept().next(); f != nil {
			t.Errorf("the loser sent %s", f.Type)
		}
		if addr := c.State().Addr; addr != "b:1" {
			t.Errorf("the state names %s", addr)
		}
	})
}

func TestSlowHandshakeCausesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		cfg := n.racing("tls://a:1", "tls://b:1")
		var dials atomic.Int32
		cfg.DialContext = func(context.Context, string, string) (net.Conn, error) {
			dials.Add(1)
			conn, _ := net.Pipe()
			return conn, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), defaultDialTimeout-time.Millisecond)
		defer cancel()
		if _, err := Dial(ctx, cfg); err == nil || dials.Load() != 1 {
			t.Errorf("%d dials, error %v", dials.Load(), err)
		}
	})
}

func TestOwnDialerIsCalledInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		cfg := n.racing("gone:1", "a:1")
		cfg.ConcurrentDials = false
		c := open(t, cfg, func() { n.nodes["a:1"].welcome(1) })
		defer shut(t, c)
		if gap := n.dials[1].at.Sub(n.dials[0].at); gap < defaultDialTimeout {
			t.Errorf("the second call began after %s, while the first one ran", gap)
		}
	})
}

func TestHangingNodeDoesNotWinAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1")
		c := open(t, n.racing("a:1", "gone:1", "b:1"), func() {
			n.nodes["a:1"].accept().want(wire.TypeLogin)
			n.nodes["b:1"].welcome(1)
		})
		defer shut(t, c)
		if got, want := n.dialed(), []string{"a:1", "gone:1", "b:1"}; !slices.Equal(got, want) {
			t.Errorf("dialled %v, want %v", got, want)
		}
	})
}

func TestDrainingNodeDoesNotBeatAFarOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "far:1")
		cfg := n.racing("a:1")
		delay(&cfg, "far:1", time.Second)
		var fc *fakeConn
		c := open(t, cfg, func() { fc = n.nodes["a:1"].welcome(1) })
		defer shut(t, c)
		drains := wire.Frame{Code: wire.Draining, Addrs: []string{"far:1"}}
		fc.kick(drains)
		for range 100 {
			select {
			case fc = <-n.nodes["a:1"].conns:
				fc.want(wire.TypeLogin)
				fc.kick(drains)
			case fc = <-n.nodes["far:1"].conns:
				fc.want(wire.TypeLogin)
				return
			}
		}
		t.Error("the far node never got its turn")
	})
}

func TestSlowNodeGetsItsTurnAfterBadToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "good:1", "keyless:1")
		cfg := n.racing("good:1", "keyless:1")
		delay(&cfg, "good:1", 300*time.Millisecond)
		shut(t, open(t, cfg, func() {
			n.nodes["keyless:1"].refuse(wire.Frame{Code: wire.BadToken})
			n.nodes["good:1"].welcome(1)
		}))
	})
}

func TestBadTokenIsFinalBesideASilentAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		go func() {
			n.nodes["a:1"].refuse(wire.Frame{Code: wire.BadToken})
			n.nodes["a:1"].refuse(wire.Frame{Code: wire.BadToken})
		}()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := Dial(ctx, n.racing("gone:1", "a:1"))
		wantCode(t, err, wire.BadToken)
		if ctx.Err() != nil {
			t.Errorf("the client did not give up; dialled %v", n.dialed())
		}
	})
}

func TestMoveGoesToTheNamedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1", "named:1")
		cfg := n.racing("a:1", "b:1")
		delay(&cfg, "named:1", 200*time.Millisecond)
		var fc *fakeConn
		c := open(t, cfg, func() { fc = n.nodes["a:1"].welcomeNaming(1, []string{"b:1"}) })
		defer shut(t, c)
		fc.send(wire.Frame{Type: wire.TypeGoaway, Code: wire.Draining, Addrs: []string{"named:1"}})
		n.nodes["named:1"].welcome(2)
		if got := n.dialed(); slices.Contains(got, "b:1") {
			t.Errorf("dialled %v", got)
		}
	})
}

func TestRaceRedialsOnlyTheLastNodeAndReportsARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t)
		cfg := n.racing()
		gone, last, other := address{host: "gone:1"}, address{host: "last:1"}, address{host: "other:1"}
		r := newRace(&cfg, []address{gone, other, last}, defaultDialTimeout)
		r.known, r.last, r.pause = []address{last, other}, last, minRedial
		d := r.run(t.Context())
		dials := strings.Join(n.dialed(), " ")
		if d.addr != last || strings.Count(dials, "other") != 1 || strings.Count(dials, "last") < 2 {
			t.Errorf("%s failed with %v; dialled %s", d.addr.host, d.err, dials)
		}
	})
}

func TestManyClientsOfOneProcessDialInTurn(t *testing.T) {
	for others, want := range map[int]time.Duration{maxRaces - 1: stagger, maxRaces: defaultDialTimeout} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, "b:1")
			cfg := n.racing()
			gone, last, b := address{host: "gone:1"}, address{host: "last:1"}, address{host: "b:1"}
			for range others {
				go newRace(&cfg, []address{gone}, defaultDialTimeout).run(t.Context())
			}
			synctest.Wait()
			r, began := newRace(&cfg, []address{gone, b}, defaultDialTimeout), time.Now()
			r.known, r.last, r.pause = []address{b, last}, last, minRedial
			d := r.run(t.Context())
			if d.err != nil {
				t.Fatal(d.err)
			}
			d.conn.Close()
			took, redialled := time.Since(began), slices.Contains(n.dialed(), last.host)
			if took != want || redialled != (others < maxRaces) {
				t.Errorf("beside %d others: connected after %s, want %s; dialled the last node: %t", others, took, want, redialled)
			}
		})
	}
	if n := races.Load(); n != 0 {
		t.Errorf("%d races still count", n)
	}
}

func TestLoginTimeoutEndsNoRace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		cfg := n.racing(append(tenAddresses("gone"), "a:1")...)
		cfg.LoginTimeout = time.Second
		shut(t, open(t, cfg, func() { n.nodes["a:1"].welcome(1) }))
		if got := n.dialed(); !slices.Equal(got, cfg.Addrs) {
			t.Errorf("dialled %v", got)
		}
	})
}

func TestWelcomeReplacesLearnedAddresses(t *testing.T) {
	b, err := newAddressBook([]string{"a:1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	at := b.learn([]string{"x:1", "y:1"}, b.configured[0])[0]
	b.welcomed(at, "")
	b.learn([]string{"z:1"}, at)
	if got := fmt.Sprint(b.all()); got != "[a:1 z:1 x:1]" {
		t.Errorf("the addresses are %s", got)
	}
}
