package testcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/raftfsm"
	"imroute/testdata/kit/wait"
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

// awaitLinks waits until each node is connected to all others. A node joins before it has chosen its port,
// so another one may first dial port 0, and on the network in memory that dial takes its whole time-out.
func (c *Cluster) awaitLinks(nodes []*node.Node) {
	c.T.Helper()
	for _, n := range nodes {
		c.Until(n.Name()+" is connected to all", func() error {
			up := slices.DeleteFunc(n.Parts().Mesh.Peers(), func(p mesh.PeerInfo) bool { return !p.DataUp })
			if len(up) < len(nodes)-1 {
				return fmt.Errorf("%d connections", len(up))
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

// Route reads a route linearizably at a node.
func (c *Cluster) Route(at *node.Node, id string) admin.Route {
	c.T.Helper()
	var r admin.Route
	c.Until("the route of "+id+" at "+at.Name(), func() (err error) {
		if r, err = c.TryRoute(at, id); err == nil && r.OwnerCheck == admin.OwnerUnreachable {
			err = fmt.Errorf("%s did not answer in time", r.Node)
		}
		return err
	})
	return r
}

// TryRoute is one attempt of Route.
func (c *Cluster) TryRoute(at *node.Node, id string) (admin.Route, error) {
	ctx, cancel := context.WithTimeout(c.Ctx, 5*time.Second)
	defer cancel()
	return at.Parts().Route(ctx, api.RouteQuery{Client: wire.ClientID{ID: id}, Consistency: admin.Linearizable})
}

// AwaitNoRoute waits until nobody owns an id.
func (c *Cluster) AwaitNoRoute(at *node.Node, id string) {
	c.T.Helper()
	c.Until("the route of "+id+" goes", func() error {
		r, err := c.TryRoute(at, id)
		if err == nil && r.Found {
			err = fmt.Errorf("the client is at %s", r.Node)
		}
		return err
	})
}

// AwaitState waits until the node at sees another node in a state.
func (c *Cluster) AwaitState(at *node.Node, of wire.NodeID, want raftfsm.NodeState) {
	c.T.Helper()
	c.Until(fmt.Sprintf("%v is %v", of, want), func() error {
		if n, ok := at.Parts().Table.Node(of); !ok || n.State != want {
			return fmt.Errorf("the node is %v (%v)", n.State, ok)
		}
		return nil
	})
}

// AwaitLeft waits until a node has left the cluster.
func (c *Cluster) AwaitLeft(n *node.Node) {
	c.T.Helper()
	c.Must(c.AwaitEnd(n))
}

// AwaitEnd waits until a node ends by itself, and returns the reason.
func (c *Cluster) AwaitEnd(n *node.Node) error {
	c.T.Helper()
	ended := make(chan error, 1)
	go func() { ended <- n.Wait() }()
	select {
	case err := <-ended:
		c.Stop(n)
		return err
	case <-time.After(wait.Patience):
		c.T.Fatalf("%s did not end", n.Name())
		return nil
	}
}

// AwaitHealthy waits until the cluster of three is complete.
func (c *Cluster) AwaitHealthy(at *node.Node) {
	c.T.Helper()
	c.Until("health", func() error {
		s, err := at.Parts().ClusterStatus(c.Ctx)
		if err == nil && (s.Health != admin.HealthOK || s.Voters != 3 || s.NodesUp != 3) {
			err = errors.New(s.Health + ": " + strings.Join(s.Problems, "; "))
		}
		return err
	})
}

// AwaitProblem waits until the cluster's health names a problem.
func (c *Cluster) AwaitProblem(at *node.Node, text string) {
	c.T.Helper()
	c.Until("health says "+text, func() error {
		s, err := at.Parts().ClusterStatus(c.Ctx)
		if all := strings.Join(s.Problems, "; "); err == nil && !strings.Contains(all, text) {
			err = errors.New(all)
		}
		return err
	})
}
