package membertest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
)

// kinds lists the differences that a check found, by client.
func kinds(r admin.CheckResult) map[string]string {
	out := map[string]string{}
	for _, n := range r.Nodes {
		for _, d := range n.Differences {
			out[d.Client] = fmt.Sprintf("%s %s %v", n.Name, d.Kind, d.Repaired)
		}
	}
	return out
}

// The test forces a difference that should never occur, in both directions. A check finds the
// difference and leaves it alone. A repair on demand and the regular repair remove it.
func TestRouteCheck(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		// keepLease keeps all leases: a node that regains its lease would compare by itself.
		n1, n2, _ := c.Three(testcluster.KeepLease)
		alice, bob := c.Dial("alice", n2), c.Dial("bob", n1, n2)
		check := func(at *node.Node, fix bool) admin.CheckResult {
			t.Helper()
			r, err := at.Parts().CheckRoutes(c.Ctx, fix)
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
		c.Until("the first regular comparison of n1", func() error {
			if n1.Parts().Owner.Stats().Checks.Load() == 0 {
				return errors.New("not yet")
			}
			return nil
		})
		if r := check(n2, true); !r.Clean || len(r.Nodes) != 3 || len(kinds(r)) != 0 {
			t.Fatalf("a sound cluster: %+v", r)
		}
		l := n1.Parts().Owner.Current()
		change := func(op raftfsm.Op) {
			t.Helper()
			answered := make(chan error, 1)
			l.Propose(op, func(r raftfsm.OpResult, err error) {
				if err == nil && r.Code != raftfsm.OpOK {
					err = errors.New(r.Code.String())
				}
				answered <- err
			})
			if err := <-answered; err != nil {
				t.Fatalf("%+v: %v", op, err)
			}
		}
		ghostRow := func(id string) {
			t.Helper()
			change(raftfsm.Op{Kind: raftfsm.Register, Client: wire.ClientID{ID: id}, Session: wire.SessionID{Instance: 77, Attempt: 1}})
		}
		ghostRow("ghost")
		lost := c.Route(n2, "bob").Epoch
		// the row is removed, the session stays
		change(raftfsm.Op{Kind: raftfsm.Unregister, Client: wire.ClientID{ID: "bob"}, Epoch: lost})
		c.AwaitNoRoute(n2, "bob")

		t.Log("found, but not repaired")
		for range 2 {
			r := check(n2, false)
			if k := kinds(r); r.Clean || len(k) != 2 || k["ghost"] != "n1 row_without_session false" || k["bob"] != "n1 session_without_row false" {
				t.Fatalf("%v in %+v", k, r)
			}
		}
		t.Log("repaired on demand")
		r := check(n2, true)
		if k := kinds(r); !r.Clean || k["ghost"] != "n1 row_without_session true" || k["bob"] != "n1 session_without_row true" {
			t.Fatalf("%v in %+v", k, r)
		}
		c.AwaitNoRoute(n2, "ghost")
		bob.Sees("the reason of the close", testcluster.ClosedWith(wire.LeaseLost))
		c.Until("bob is back", func() error {
			if r := c.Route(n2, "bob"); !r.Found || r.Epoch <= lost || r.OwnerCheck != admin.OwnerConfirmed {
				return fmt.Errorf("%+v", r)
			}
			return nil
		})
		alice.Sends("bob", "again", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("again")
		if r := check(n1, false); !r.Clean || len(kinds(r)) != 0 {
			t.Errorf("after the repair: %+v", r)
		}
		if st := n1.Parts().Owner.Stats(); st.RepairedRows.Load() != 1 || st.RepairedHolders.Load() != 1 {
			t.Errorf("counted %+v", st)
		}

		t.Log("the regular repair, as after a restored snapshot")
		ghostRow("spirit")
		before := n1.Parts().Owner.Stats().Checks.Load()
		n1.Parts().Owner.CheckSoon()
		c.AwaitNoRoute(n2, "spirit")
		if n1.Parts().Owner.Stats().Checks.Load() == before {
			t.Error("not counted")
		}
	})
}

// Changes in flight are no difference: clients come, go and move while the nodes compare.
func TestRouteCheckUnderChurn(t *testing.T) {
	c := testcluster.Parallel(t)
	n1, n2, n3 := c.Three(func(cfg *node.Config) { cfg.TakeoverBurst = 1 << 20 })
	nodes := []*node.Node{n1, n2, n3}
	ctx, stop := context.WithCancel(c.Ctx)
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			for k := i; ctx.Err() == nil; k++ {
				cfg, u := testcluster.DialConfig(fmt.Sprintf("u%d", i/2), nodes[k%3]) // two devices for each id
				if c.TryDial(cfg, u) != nil {
					continue // the other device was faster
				}
				if k%2 == 0 {
					u.HangUp()
				} else {
					defer u.HangUp()
				}
			}
		})
	}
	for _, n := range nodes { // the state after a start, before the first request
		c.Until("a first comparison", func() error {
			if n.Parts().Owner.Stats().Checks.Load() == 0 {
				return errors.New("none")
			}
			return nil
		})
	}
	for range 15 {
		r, err := n1.Parts().CheckRoutes(c.Ctx, false)
		if err != nil || !r.Clean || len(kinds(r)) != 0 {
			t.Errorf("%+v, %v", r, err)
			break
		}
	}
	stop()
	wg.Wait()
}

// Two devices share one id, and both restart whenever they are closed. The takeovers come to an
// end, and one device is online all the time.
func TestFightingDevices(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		const burst, every = 2, 500 * time.Millisecond
		n1, n2, n3 := c.Three(func(cfg *node.Config) { cfg.TakeoverBurst, cfg.TakeoverEvery = burst, every })
		alice := c.Dial("alice", n3)
		c.Dial("bob", n1).HangUp()
		c.AwaitNoRoute(n3, "bob")
		began := time.Now()
		ctx, stop := context.WithCancel(c.Ctx)
		defer stop()
		refused := func() uint64 {
			return n1.Parts().Owner.Stats().RefusedTakeovers.Load() + n2.Parts().Owner.Stats().RefusedTakeovers.Load() +
				n3.Parts().Owner.Stats().RefusedTakeovers.Load()
		}
		logins := make(chan struct{}, 10_000)
		var wg sync.WaitGroup
		for _, at := range []*node.Node{n1, n2, n2} { // both devices may also use the same node
			wg.Go(func() {
				for ctx.Err() == nil {
					cfg, u := testcluster.DialConfig("bob", at)
					dialing, cancel := context.WithTimeout(ctx, 5*time.Second)
					err := c.TryDialIn(dialing, cfg, u)
					cancel()
					if err != nil {
						if u.Client != nil {
							u.HangUp()
						}
						continue
					}
					logins <- struct{}{}
					for {
						if _, err := u.Receive(ctx); err != nil {
							break
						}
					}
					u.HangUp()
				}
			})
		}
		c.Until("bob is there", func() error {
			if !c.Route(n3, "bob").Found {
				return errors.New("not yet")
			}
			return nil
		})
		served, between := 0, 0
		for c.Ctx.Err() == nil && (time.Since(began) < 4*time.Second || refused() == 0) { // a busy machine needs longer until devices fight
			r, err := alice.Send(c.Ctx, "bob", []byte("who is it?"), client.WithAck(wire.AckOwner), client.WithTimeout(wire.MaxTimeout))
			switch r.Code {
			case wire.Delivered:
				served++
			case wire.Offline: // between the two devices
				between++
			default:
				t.Errorf("%v, %v", r, err)
			}
			clock.Sleep(c.Ctx, 50*time.Millisecond) // the pace of the messages
		}
		stop()
		wg.Wait()
		took := time.Since(began)
		// the first login is no takeover; a refused device may try the third node
		most := 1 + 3*(burst+int(took/every)+1)
		if got := len(logins); got > most || got < burst {
			t.Errorf("%d logins in %v: want at most %d", got, took, most)
		}
		if refused() == 0 {
			t.Error("nobody was refused")
		}
		if between > len(logins) || served < 10*between {
			t.Errorf("%d messages delivered, %d found nobody", served, between)
		}
		t.Logf("%d logins, %d refused, %d messages delivered, %d found nobody in %v", len(logins), refused(), served, between, took)
	})
}

// A client id that is given up keeps its row until the login elsewhere replaces the row. If that
// login never comes, the row is removed. In the meantime no check reports a difference.
func TestAbandonedTakeover(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		n2 := c.Join("n2", n1)
		alice := c.Dial("alice", n2)
		cfg, bob := testcluster.DialConfig("bob", n1)
		cfg.DisableReconnect = true
		if err := c.TryDial(cfg, bob); err != nil {
			t.Fatal(err)
		}
		was := c.Route(n2, "bob")
		began := clock.Now()
		var reply wire.RevokeReply
		q := wire.RevokeRequest{Client: wire.ClientID{ID: "bob"}, Incarnation: was.Incarnation, Epoch: was.Epoch, By: wire.SessionID{Instance: 1, Attempt: 1}}
		if err := n2.Parts().Quorum.Ask(c.Ctx, n1.ID(), wire.CallRevoke, q, &reply); err != nil || reply.Code != wire.OK {
			t.Fatalf("%v, %v", reply, err)
		}
		bob.Sees("that it was replaced", testcluster.ClosedWith(wire.Replaced))
		if r := c.Route(n2, "bob"); !r.Found || r.Epoch != was.Epoch || r.OwnerCheck != admin.OwnerDenied {
			t.Errorf("right after: %+v", r)
		}
		if r, err := n2.Parts().CheckRoutes(c.Ctx, false); err != nil || !r.Clean {
			t.Errorf("%+v, %v", r, err)
		}
		alice.Sends("bob", "nobody", wire.AckOwner, wire.Offline, patience) // once the row is gone
		c.AwaitNoRoute(n2, "bob")
		if took := clock.Now() - began; took < testcluster.Fast.Lease {
			t.Errorf("the row was removed after %v, before the end of the lease of %v", took, testcluster.Fast.Lease)
		}
	})
}
