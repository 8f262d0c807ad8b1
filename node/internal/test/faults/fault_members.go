package faults

import (
	"context"
	"fmt"
	"testing"
	"time"

	"imroute/node/admin"
)

// operatorWait limits one operator command. A node that leaves waits for its clients.
const operatorWait = 2 * time.Minute

// operate runs do, a call to a node's admin API. An error fails the test.
func operate(t testing.TB, what string, do func(ctx context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), operatorWait)
	defer cancel()
	if err := do(ctx); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// memberFaults returns operations on the members of a running cluster. Most are planned, and
// clients that stay on their node must not notice them.
func memberFaults() []Fault {
	return []Fault{
		orderly(one("the leader leaves", (*Cluster).Leader, servedLeader, fromStart((*Node).leave), (*Node).Rejoin)),
		orderly(one("a follower leaves", (*Cluster).Follower, servedLeader, fromStart((*Node).leave), (*Node).Rejoin)),
		orderly(one("leadership handed over", (*Cluster).Leader, servedLeader, fromStart(handOver), nil)),
		orderly(one("a follower drained, the drain cancelled", (*Cluster).Follower, nil, fromEnd(drained), nil)),
		orderly(one("the leader drained, the drain cancelled", (*Cluster).Leader, nil, fromEnd(drained), nil)),
		{
			Name: "a fourth node joins and leaves", Options: Options{Spare: 1}, Orderly: true,
			Do: func(t testing.TB, c *Cluster) time.Duration {
				n := c.Nodes[len(c.Nodes)-1]
				n.Rejoin(t)
				c.Wait(c.Timings.Lease / 2)
				n.leave(t)
				return Now()
			},
		},
		orderly(one("a follower demoted and promoted", (*Cluster).Follower, nil, fromEnd(reelected), nil)),
		orderly(one("the leader demoted and promoted", (*Cluster).Leader, nil, fromEnd(reelected), nil)),
		one("a live follower removed, wiped and joined again", (*Cluster).Follower, served, removed(true), (*Node).Rejoin),
		one("the live leader removed, wiped and joined again", (*Cluster).Leader, servedLeader, removed(true), (*Node).Rejoin),
		one("a dead follower removed, wiped and joined again", (*Cluster).Follower, nil, removed(false), (*Node).Rejoin),
		one("a follower killed, wiped, joins under its old name", (*Cluster).Follower, served, fromStart((*Node).Kill), rejoinWiped),
		one("the leader killed, wiped, joins under its old name", (*Cluster).Leader, servedLeader, fromStart((*Node).Kill), rejoinWiped),
		pairOf("the leader leaves while 10 % of packets are lost", func(t testing.TB, c *Cluster) func() {
			c.Net.SetAll(Path{Loss: 0.1})
			n := c.Leader(t)
			n.leave(t)
			return func() { n.Rejoin(t) }
		}),
		pairOf("a fourth node joins while the leader is killed and restarted", func(t testing.TB, c *Cluster) func() {
			n := c.Nodes[len(c.Nodes)-1]
			at := c.Follower(t)
			n.begin(t, "--join", at.Mesh(), "--token", c.Token(t, at))
			c.Leader(t).Restart(t)
			n.AwaitReady(t)
			return func() {
				n.leave(t)
				n.empty(t)
			}
		}, Options{Spare: 1}),
	}
}

// pairOf combines two faults. After do, the network heals and the measured recovery starts. The
// function that do returns undoes the remaining changes after the recovery.
func pairOf(name string, do func(t testing.TB, c *Cluster) func(), o ...Options) Fault {
	var undo func()
	f := Fault{
		Name: name,
		Do: func(t testing.TB, c *Cluster) time.Duration {
			undo = do(t, c)
			if c.Net != nil {
				c.Net.Heal()
			}
			return Now()
		},
		Heal: func(testing.TB, *Cluster) { undo() },
	}
	if len(o) > 0 {
		f.Options = o[0]
	}
	return f
}

func (n *Node) leave(t testing.TB) {
	t.Helper()
	n.c.history.process(n.identity(), ProcessStop)
	operate(t, n.Name+" leaves", func(ctx context.Context) error {
		_, err := n.admin.Leave(ctx, n.Name)
		return err
	})
	n.AwaitLeft(t, operatorWait)
}

func handOver(leader *Node, t testing.TB) {
	operate(t, "handing leadership over", func(ctx context.Context) error {
		r, err := leader.admin.TransferLeadership(ctx, "")
		if err == nil && r.Leader == leader.Name {
			err = fmt.Errorf("%s is still the leader", leader.Name)
		}
		return err
	})
}

// drained drains a node and then cancels the drain.
func drained(n *Node, t testing.TB) {
	drain := func(cancel bool) {
		operate(t, fmt.Sprintf("draining %s (cancel: %t)", n.Name, cancel), func(ctx context.Context) error {
			_, err := n.admin.Drain(ctx, n.Name, cancel)
			return err
		})
	}
	drain(false)
	n.c.Await(t, n.Name+" to be empty", operatorWait, func(context.Context) error {
		if k := n.c.history.clients()[n.Name]; k > 0 {
			return fmt.Errorf("%d clients are still connected", k)
		}
		return nil
	})
	drain(true)
}

// reelected demotes a node and promotes it again.
func reelected(n *Node, t testing.TB) {
	operate(t, "demoting "+n.Name, func(ctx context.Context) error {
		_, err := n.admin.Demote(ctx, n.Name)
		return err
	})
	n.c.AwaitVoters(t, 2)
	n.c.Wait(n.c.Timings.Lease / 2)
	operate(t, "promoting "+n.Name, func(ctx context.Context) error {
		_, err := n.admin.Promote(ctx, n.Name)
		return err
	})
	n.c.AwaitVoters(t, 3)
}

// removed removes a node through the admin API of another node. alive selects whether the
// removed node still runs.
func removed(alive bool) func(*Node, testing.TB) time.Duration {
	return func(n *Node, t testing.TB) time.Duration {
		at := n.c.Others(n)[0]
		if alive {
			n.c.history.process(n.identity(), ProcessStop)
		} else {
			n.Kill(t)
			n.AwaitDown(t)
		}
		since := Now()
		operate(t, "removing "+n.Name, func(ctx context.Context) error { return at.admin.Remove(ctx, n.Name, alive) })
		if alive {
			// The node learns of its removal from the leader, or from a peer that refuses the
			// connection.
			n.AwaitStop(t, operatorWait, "was removed", "start with an empty data folder")
		}
		return since
	}
}

// rejoinWiped empties a node's data folder and lets the node join again with its old name.
// Nobody removes the old member first.
func rejoinWiped(n *Node, t testing.TB) {
	n.Rejoin(t)
	n.c.Await(t, "the former member of that name to be gone", startWait, func(ctx context.Context) error {
		nodes, err := n.c.running(t).admin.Nodes(ctx)
		if err != nil {
			return err
		}
		have := 0
		for _, v := range nodes {
			if v.Name == n.Name && v.State != admin.StateDown {
				have++
			}
		}
		if have != 1 || len(nodes) != len(n.c.Nodes) {
			return fmt.Errorf("members: %+v", nodes)
		}
		return nil
	})
	n.c.AwaitVoters(t, len(n.c.Nodes)) // the former member does not count
}
