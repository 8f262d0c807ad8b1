package client

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

// TestThroughBalancer: a client that knows only a balancer moves through it while its session
// lasts, and returns to it after a loss. It dials no inner address.
func TestThroughBalancer(t *testing.T) {
	for name, hello := range map[string]wire.Frame{
		"same":    {Addr: "lb:1", Addrs: []string{"lb:1", "lb:1"}},
		"inner":   {Addr: "pod1:1", Addrs: []string{"pod2:1", "pod3:1"}},
		"unnamed": {Addrs: []string{"pod2:1", "pod3:1"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNetwork(t, "lb:1")
				lb, st := n.nodes["lb:1"], newStates()
				cfg := n.config("lb:1")
				cfg.OnState = st.on
				hello.Epoch, hello.Node = 1, "n1"
				var old *fakeConn
				c := open(t, cfg, func() { old = lb.greet(hello) })
				st.want(t, Connected)

				began := time.Now()
				old.send(wire.Frame{Type: wire.TypeGoaway, Code: wire.Draining, TimeoutMS: 10000, Addrs: hello.Addrs})
				if login := lb.refuse(wire.Frame{Code: wire.Draining, Addrs: hello.Addrs}); login.Node != "n1" {
					t.Errorf("the login avoids node %q", login.Node)
				}
				hello.Epoch, hello.Node = 2, "n2"
				fresh := lb.greet(hello)
				st.want(t, Connected)
				old.kick(wire.Frame{Code: wire.Superseded})

				fresh.conn.Close()
				if login := lb.welcome(3).login; login.Node != "" {
					t.Errorf("after a loss, the login avoids node %q", login.Node)
				}
				if got := n.dialed(); !slices.Equal(got, slices.Repeat([]string{"lb:1"}, 4)) || time.Since(began) > time.Second {
					t.Errorf("dialed %v in %v", got, time.Since(began))
				}
				shut(t, c)
			})
		})
	}
}

// TestAvoidsNodeOnlyWhileConnected: a login that began during a drain may reach the node after its restart.
func TestAvoidsNodeOnlyWhileConnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "lb:1")
		lb, cfg := n.nodes["lb:1"], n.config("lb:1")
		tokens := make(chan string, 1)
		cfg.TokenSource = func(context.Context) (string, error) { return <-tokens, nil }
		hello := wire.Frame{Epoch: 1, Node: "n1", Addr: "lb:1", Addrs: []string{"lb:1"}}
		var old *fakeConn
		tokens <- "first"
		c := open(t, cfg, func() { old = lb.greet(hello) })

		old.send(wire.Frame{Type: wire.TypeGoaway, Code: wire.Draining, TimeoutMS: 10000, Addrs: hello.Addrs})
		time.Sleep(time.Second) // the next login waits for its token
		old.kick(wire.Frame{Code: wire.Draining})
		synctest.Wait()
		tokens <- "second"
		if login := lb.welcome(2).login; login.Node != "" {
			t.Errorf("the login avoids node %q", login.Node)
		}
		shut(t, c)
	})
}

// TestOnlyAddressIsNoBalancer: a client that knows one node still reaches the others.
func TestOnlyAddressIsNoBalancer(t *testing.T) {
	for advertised, refusals := range map[string]int{"a:1": 0, "another-name:1": balancerTries} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, "a:1", "b:1")
			others := []string{"b:1"}
			var old *fakeConn
			c := open(t, n.config("a:1"), func() { old = n.nodes["a:1"].greet(wire.Frame{Epoch: 1, Addr: advertised, Addrs: others}) })
			began := time.Now()
			old.send(wire.Frame{Type: wire.TypeGoaway, Code: wire.Draining, TimeoutMS: 10000, Addrs: others})
			for range refusals {
				n.nodes["a:1"].refuse(wire.Frame{Code: wire.Draining, Addrs: others})
			}
			n.nodes["b:1"].welcome(2)
			if took := time.Since(began); took > time.Second {
				t.Errorf("%s: moved after %v", advertised, took)
			}
			shut(t, c)
		})
	}
}
