package faults

import (
	"context"
	"fmt"
	"testing"
	"time"

	"imroute/node/admin"
)

// twoOfFive returns faults that more than three nodes survive with default settings.
func twoOfFive() []Fault {
	five := Options{Nodes: 5}
	comeBack := func(t testing.TB, c *Cluster) {
		for _, n := range c.Nodes {
			if !n.Running() {
				n.comeBack(t)
			}
		}
		c.AwaitVoters(t, (len(c.Nodes)-1)|1)
	}
	both := func(who func(testing.TB, *Cluster) []*Node) func(testing.TB, *Cluster) time.Duration {
		return func(t testing.TB, c *Cluster) time.Duration {
			nodes, since := who(t, c), Now()
			for _, n := range nodes {
				n.Kill(t)
			}
			return since
		}
	}
	return []Fault{
		{
			Name: "kill -9 the leader and another one of five", Options: five, Bound: servedLeader, Heal: comeBack,
			Do: both(func(t testing.TB, c *Cluster) []*Node { return []*Node{c.Leader(t), c.Follower(t)} }),
		},
		{
			Name: "kill -9 two followers of five", Options: five, Bound: served, Heal: comeBack,
			Do: both(func(t testing.TB, c *Cluster) []*Node { return c.Others(c.Leader(t))[:2] }),
		},
		{
			// Two of the first three voters are lost in the end. The fourth node has replaced one.
			Name: "a voter dead for long is replaced, and the next voter dies", Options: Options{Nodes: 4}, Bound: servedLeader, Heal: comeBack,
			Do: func(t testing.TB, c *Cluster) time.Duration {
				first := c.voter(t)
				first.Kill(t)
				c.Await(t, first.Name+" to be replaced", startWait, func(ctx context.Context) error {
					s, err := c.running(t).admin.ClusterStatus(ctx)
					if err != nil {
						return err
					}
					dead, err := c.running(t).admin.Node(ctx, first.Name)
					if err == nil && (dead.Voter || s.Voters != 3 || s.MayFail != 1) {
						err = fmt.Errorf("%d voters, %s among them: %t; %d nodes may fail", s.Voters, first.Name, dead.Voter, s.MayFail)
					}
					return err
				})
				since := Now()
				c.voter(t).Kill(t)
				return since
			},
		},
	}
}

// voter returns a running voter.
func (c *Cluster) voter(t testing.TB) (voter *Node) {
	t.Helper()
	c.Await(t, "a voter", startWait, func(ctx context.Context) error {
		nodes, err := c.running(t).admin.Nodes(ctx)
		if err != nil {
			return err
		}
		for _, v := range nodes {
			for _, n := range c.Nodes {
				if n.Name == v.Name && v.Voter && v.State == admin.StateUp && n.Running() {
					voter = n
					return nil
				}
			}
		}
		return fmt.Errorf("no voter is up: %+v", nodes)
	})
	return voter
}
