package testcluster

import (
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/testdata/wait"
)

// AwaitReady waits until a node accepts clients.
func (c *Cluster) AwaitReady(n *node.Node) {
	c.T.Helper()
	select {
	case <-n.Ready():
	case <-time.After(wait.Patience):
		c.T.Fatalf("%s was not ready in time: %v", n.Name(), n.Parts().Ready().Reasons)
	}
}

// AwaitVoters waits until all of nodes count that many voters.
func (c *Cluster) AwaitVoters(want int, nodes ...*node.Node) {
	c.T.Helper()
	for _, n := range nodes {
		c.Until(n.Name()+" sees the voters", func() error {
			if got := VotersAt(n); got != want {
				return fmt.Errorf("%d voters, want %d", got, want)
			}
			return nil
		})
	}
}

// VotersAt counts the voters in the latest Raft configuration that n has.
func VotersAt(n *node.Node) (count int) {
	members, _, _ := n.Parts().Store.Members()
	for _, m := range members {
		if m.Voter {
			count++
		}
	}
	return count
}

// Leader waits until every given node agrees on one of them as leader.
func (c *Cluster) Leader(nodes ...*node.Node) (leads *node.Node) {
	c.T.Helper()
	c.Until("a leader", func() error {
		var id wire.NodeID
		for _, n := range nodes {
			l, ok := n.Parts().Store.Leader()
			if !ok || id != 0 && l != id {
				return fmt.Errorf("%s knows of %v", n.Name(), l)
			}
			id = l
		}
		for _, n := range nodes {
			if _, ok := n.Parts().Lead.Term(); ok && n.ID() == id {
				leads = n
				return nil
			}
		}
		return fmt.Errorf("%v leads, but is not one of the nodes or not ready", id)
	})
	return leads
}
