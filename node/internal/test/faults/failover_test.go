package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/kit/tier"
)

// failoverPromise limits the recovery after a leader dies, with the default timings. Within this
// time, the other nodes accept logins again and deliver to their clients.
const failoverPromise = 3 * time.Second

// After the leader dies, the other two nodes accept logins and deliver to each other's clients
// within three seconds. The flag -size counts runs. With it, the test expects a quiet machine, and prints
// the distribution of the times.
func TestLeaderFailover(t *testing.T) {
	tier.Long(t, "real processes take seconds")
	runs := sizeOr(1)
	c := Start(t, Options{Timings: DefaultTimings()})
	var logins, sends []time.Duration
	for run := range runs {
		login, send := failOver(t, c, fmt.Sprintf("f%02d", run))
		logins, sends = append(logins, login), append(sends, send)
	}
	slices.Sort(logins)
	slices.Sort(sends)
	n := len(logins)
	t.Logf("%d runs; login after %s (median), %s (worst); send after %s, %s", n, seconds(logins[n/2]), seconds(logins[n-1]), seconds(sends[n/2]), seconds(sends[n-1]))
	c.AwaitAgreement(t, startWait)
}

// failOver kills the leader, waits for the next login and the next delivery, then restarts the
// killed node.
func failOver(t *testing.T, c *Cluster, tag string) (login, send time.Duration) {
	t.Helper()
	leader := c.Leader(t)
	others := c.Others(leader)
	alice, bob := c.Dial(t, tag+"-alice", others[0]), c.Dial(t, tag+"-bob", others[1])
	c.Await(t, "delivery before the fault", startWait, func(context.Context) error {
		if code, _ := sendNow(alice, tag+"-bob", time.Second); code != wire.Delivered {
			return errors.New(code.String())
		}
		return nil
	})
	killed := Now()
	leader.Kill(t)
	sent := make(chan time.Duration, 1)
	go func() {
		for Now()-killed < recoverWait {
			if code, _ := sendNow(alice, tag+"-bob", 500*time.Millisecond); code == wire.Delivered {
				break
			}
		}
		sent <- Now() - killed
	}()
	carol, err := c.TryDial(tag+"-carol", recoverWait, others...)
	login = Now() - killed
	send = <-sent
	if err != nil {
		t.Fatalf("a login after the leader was killed: %v", err)
	}
	limit := failoverPromise
	if *size == 0 {
		limit += stall
	}
	if login > limit || send > limit {
		t.Errorf("after the leader was killed: login after %v, send after %v, promised within %v", login, send, limit)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, cl := range []interface{ Close(context.Context) error }{alice, bob, carol} {
		_ = cl.Close(ctx) // this test does not need the node's answer
	}
	leader.Start(t)
	leader.AwaitReady(t)
	return login, send
}

// TestIdleClientsAfterFailover, U1: clients that have only listened, and never sent, still
// receive their first message after the leader dies. Clients of the other nodes are reached at
// once, since their sessions continue. Clients of the leader are reached at another node within
// the time that G8 promises. Their SDK logs in again by itself.
func TestIdleClientsAfterFailover(t *testing.T) {
	tier.Long(t, "real processes take seconds")
	const each = 5
	c := Start(t, Options{Timings: CalmTimings()})
	leader := c.Leader(t)
	others := c.Others(leader)
	var idle []*client.Client
	at := map[*Node][]string{}
	login := func(n *Node) {
		for i := range each {
			name := fmt.Sprintf("idle-%s-%d", n.Name, i)
			idle = append(idle, c.Dial(t, name, append([]*Node{n}, others...)...)) // the other addresses serve when the client's node is gone
			at[n] = append(at[n], name)
		}
	}
	login(leader)
	login(others[0])
	login(others[1])
	ask := c.Dial(t, "asker", others[0])
	for n, names := range at { // no client may have moved before the fault
		for _, name := range names {
			if r, err := routeOf(t.Context(), others[0], name); err != nil || r.Node != n.Name {
				t.Fatalf("%s is at %q, not at %s: %v", name, r.Node, n.Name, err)
			}
		}
	}

	killed := Now()
	leader.Kill(t)
	for _, n := range others {
		for _, name := range at[n] {
			code, took := sendNow(ask, name, stall+failoverPromise)
			if code != wire.Delivered {
				t.Errorf("the first message to %s, connected to %s: %v after %v", name, n.Name, code, took)
			}
		}
	}
	t.Logf("all %d idle clients of the other nodes were reached within %s", 2*each, seconds(Now()-killed))
	limit := stall + servedLeader(c.Timings)
	for _, name := range at[leader] {
		code := wire.None
		for code != wire.Delivered && Now()-killed < limit {
			code, _ = sendNow(ask, name, 500*time.Millisecond)
		}
		if code != wire.Delivered {
			t.Errorf("%s, which was connected to the leader, is not reached within %v: %v", name, limit, code)
		}
	}
	t.Logf("all clients of the leader were reached within %s", seconds(Now()-killed))
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, cl := range append(idle, ask) {
		_ = cl.Close(ctx) // this test does not need the node's answer
	}
}
