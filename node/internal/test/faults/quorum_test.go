package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/testdata/kit/tier"
)

// sendNow sends one message and returns the result and its duration.
func sendNow(from *client.Client, to string, timeout time.Duration) (wire.Code, time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout+answerSlack)
	defer cancel()
	began := Now()
	r, _ := from.Send(ctx, to, []byte("hello"), client.WithAck(wire.AckClient), client.WithTimeout(timeout))
	return r.Code, Now() - began
}

func routeOf(ctx context.Context, n *Node, name string) (admin.Route, error) {
	return n.Admin().Route(ctx, wire.ClientID{ID: name}, "", false)
}

// A cluster of three survives the loss of one node. Without two nodes, requests fail with clear
// errors and in time. When the nodes return, all committed data is still there.
func TestQuorum(t *testing.T) {
	tier.Long(t, "real processes take seconds")
	timings := CalmTimings()
	timings.Quiet = time.Minute // sessions must keep their node for the whole test
	c := Start(t, Options{Timings: timings})
	n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	closing := func(cl *client.Client) {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		_ = cl.Close(ctx)
	}
	alice, bob := c.Dial(t, "alice", n1), c.Dial(t, "bob", n1)
	defer closing(alice)
	defer closing(bob)
	carol := c.Dial(t, "carol", n2)
	defer closing(carol)

	n3.Stop(t)
	for _, to := range []string{"bob", "carol"} {
		c.Await(t, "delivery to "+to+" with one node stopped", startWait, func(context.Context) error {
			if code, _ := sendNow(alice, to, 5*time.Second); code != wire.Delivered {
				return errors.New(code.String())
			}
			return nil
		})
	}
	if code, _ := sendNow(alice, "nobody", wire.MaxTimeout); code != wire.Offline {
		t.Errorf("with a quorum, to an unknown client: %v, want offline", code)
	}
	ctx, cancel := context.WithTimeout(context.Background(), startWait)
	defer cancel()
	before, err := routeOf(ctx, n1, "bob")
	if err != nil || !before.Found {
		t.Fatalf("bob's route: %+v, %v", before, err)
	}

	n2.Kill(t)
	cut := Now()
	const timeout = time.Second
	for Now()-cut < c.Timings.Lease { // until after the end of n1's lease
		for _, to := range []string{"nobody", "carol"} {
			code, took := sendNow(alice, to, timeout)
			if code != wire.Unavailable && code != wire.Timeout {
				t.Errorf("without a quorum, to %s: %v, want unavailable or timeout", to, code)
			}
			if to == "nobody" && code != wire.Unavailable {
				t.Errorf("without a quorum, to an unknown client: %v, want unavailable", code)
			}
			if took > timeout+answerSlack {
				t.Errorf("without a quorum, to %s: %v after %v", to, code, took)
			}
		}
	}
	if code, _ := sendNow(alice, "bob", timeout); code == wire.Delivered || code == wire.Offline {
		t.Errorf("without a lease, to bob: %v", code)
	}
	began := Now()
	look, stop := context.WithTimeout(context.Background(), 2*time.Second)
	_, err = routeOf(look, n1, "bob")
	stop()
	var refused *admin.Error
	if !errors.As(err, &refused) || refused.Status != admin.StatusUnavailable {
		t.Errorf("a look-up without a quorum: %v, want unavailable", err)
	}
	if took := Now() - began; took > 2*time.Second+answerSlack {
		t.Errorf("a look-up without a quorum took %v", took)
	}
	if d, err := c.TryDial("dave", timeout, n1); err == nil {
		closing(d)
		t.Error("a node accepted a login without a quorum")
	}
	c.Await(t, "both dead nodes to be named", startWait, func(ctx context.Context) error {
		s, err := n1.admin.ClusterStatus(ctx)
		if err != nil {
			return err
		}
		nodes, err := n1.admin.Nodes(ctx)
		if err != nil {
			return err
		}
		up := slices.DeleteFunc(nodes, func(n admin.Node) bool { return n.State != admin.StateUp })
		problems := strings.Join(s.Problems, "\n")
		if s.Health != admin.HealthNoQuorum || s.NodesDown != 2 || len(up) != 1 || !strings.Contains(problems, "node n2 ") || !strings.Contains(problems, "node n3 ") {
			return fmt.Errorf("up: %+v, status: %+v", up, s)
		}
		return nil
	})

	n2.Start(t)
	c.Await(t, "bob's former route to be served again", startWait, func(ctx context.Context) error {
		r, err := routeOf(ctx, n1, "bob")
		if err != nil {
			return err
		}
		if !r.Found || r.Epoch != before.Epoch || r.Session != before.Session {
			t.Fatalf("bob's session did not end, but his route changed from %+v to %+v", before, r)
		}
		if code, _ := sendNow(alice, "bob", time.Second); code != wire.Delivered {
			return fmt.Errorf("to bob: %v", code)
		}
		return nil
	})
	n3.Start(t)
	n3.AwaitReady(t)
	c.Await(t, "delivery to carol after her node was killed", startWait, func(context.Context) error {
		if code, _ := sendNow(alice, "carol", time.Second); code != wire.Delivered {
			return errors.New(code.String())
		}
		return nil
	})
	c.AwaitAgreement(t, startWait)
}

// The health names a pair of nodes between which messages do not arrive, although the leader hears
// both.
func TestHealthNamesABrokenLane(t *testing.T) {
	tier.Long(t, "real processes take seconds")
	c := Start(t, Options{Timings: CalmTimings()})
	leader := c.Leader(t)
	from, to := c.Others(leader)[0], c.Others(leader)[1]
	alice, bob := c.Dial(t, "alice", from), c.Dial(t, "bob", to)
	defer alice.Close(context.Background())
	defer bob.Close(context.Background())
	says := func(want bool) {
		t.Helper()
		c.Await(t, "the health to follow", startWait, func(ctx context.Context) error {
			code, _ := sendNow(alice, "bob", time.Second)
			s, err := leader.admin.ClusterStatus(ctx)
			named := strings.Contains(strings.Join(s.Problems, "\n"), fmt.Sprintf("from node %s to node %s do not arrive", from.Name, to.Name))
			if err == nil && (named != want || !want && code != wire.Delivered) {
				err = fmt.Errorf("%v, %q", code, s.Problems)
			}
			return err
		})
	}
	says(false)
	c.Net.CutBetween(from.Index, to.Index)
	says(true)
	c.Net.Heal()
	says(false)
}
