package livetest

import (
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/node/internal/test/kit/testcluster"
)

// TestAssignPolicies, E3, checks each policy on a cluster of three nodes. The clients ask for a
// node before they log in.
func TestAssignPolicies(t *testing.T) {
	for policy, test := range map[string]func(*testing.T, *testcluster.Cluster, [3]*node.Node){
		"min-clients": testMinClients, "round-robin": testRoundRobin, "hash": testHash,
	} {
		t.Run(policy, func(t *testing.T) {
			testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
				var nodes [3]*node.Node
				nodes[0], nodes[1], nodes[2] = c.Three(func(cfg *node.Config) { cfg.AssignPolicy = policy })
				knows(c, nodes, is(0), is(0), is(0))
				test(t, c, nodes)
			})
		})
	}
}

// between checks a number of clients.
type between struct{ least, most int }

func is(n int) between { return between{n, n} }

// knows waits until every node knows the number of clients on each node.
func knows(c *testcluster.Cluster, nodes [3]*node.Node, counts ...between) {
	c.T.Helper()
	for _, n := range nodes {
		c.Until(n.Name()+" knows how many clients there are", func() error {
			takers := n.Parts().Takers("tcp")
			for _, v := range takers {
				for i, of := range nodes {
					if v.ID == of.ID() && (v.Clients < counts[i].least || v.Clients > counts[i].most) {
						return fmt.Errorf("%+v, want %v", takers, counts)
					}
				}
			}
			if len(takers) != len(nodes) {
				return fmt.Errorf("%+v", takers)
			}
			return nil
		})
	}
}

// comes logs a client in at the node that this node names.
func comes(c *testcluster.Cluster, id string, ask *node.Node) (to string) {
	c.T.Helper()
	cfg, u := testcluster.DialConfig(id)
	cfg.AssignFrom = []string{"http://" + ask.Addrs().ClientWS}
	if err := c.TryDial(cfg, u); err != nil {
		c.T.Fatal(err)
	}
	return u.State().Node
}

// where asks for a node without logging in.
func where(c *testcluster.Cluster, id string, ask *node.Node) string {
	c.T.Helper()
	a, err := ask.Parts().Assign(c.Ctx, api.AssignQuery{Client: wire.ClientID{ID: id}, Transport: "tcp"})
	if err != nil {
		c.T.Fatal(err)
	}
	return a.Node
}

// Every node names the node with the fewest clients, so in the end all have the same number. The
// figures are up to a second old, so each client waits until the figures count the one before.
func testMinClients(t *testing.T, c *testcluster.Cluster, nodes [3]*node.Node) {
	for i := range 5 {
		c.Dial(fmt.Sprint("here", i), nodes[0])
	}
	c.Dial("there", nodes[1])
	knows(c, nodes, is(5), is(1), is(0))
	counts := map[string]int{"n1": 5, "n2": 1}
	for i := range 9 {
		counts[comes(c, fmt.Sprint("new", i), nodes[i%3])]++
		knows(c, nodes, is(counts["n1"]), is(counts["n2"]), is(counts["n3"]))
	}
	if counts["n1"] != 5 || counts["n2"] != 5 || counts["n3"] != 5 {
		t.Errorf("clients came to %v, want 5 each", counts)
	}
}

// Round-robin names the nodes in turn, however many clients they have.
func testRoundRobin(t *testing.T, c *testcluster.Cluster, nodes [3]*node.Node) {
	for i := range 4 {
		c.Dial(fmt.Sprint("here", i), nodes[0])
	}
	var turns []string
	for i := range 6 {
		turns = append(turns, comes(c, fmt.Sprint("new", i), nodes[1]))
	}
	for i := range 3 {
		if turns[i] != turns[i+3] || turns[i] == turns[(i+1)%3] {
			t.Errorf("named were %v", turns)
		}
	}
	knows(c, nodes, is(6), is(2), is(2))
}

// All nodes name the same node for all devices of a user. When a node closes, only its own clients
// move.
func testHash(t *testing.T, c *testcluster.Cluster, nodes [3]*node.Node) {
	const users = 60
	homes, count := map[string]string{}, map[string]int{}
	for i := range users {
		id := fmt.Sprint("user", i)
		homes[id] = where(c, id, nodes[0])
		count[homes[id]]++
		for _, n := range nodes {
			if got := where(c, id+"/phone", n); got != homes[id] {
				t.Errorf("%s names %s for %s/phone, others %s for %[3]s", n.Name(), got, id, homes[id])
			}
		}
	}
	for _, n := range nodes {
		if count[n.Name()] < users/10 {
			t.Errorf("%d users of %d go to %s", count[n.Name()], users, n.Name())
		}
	}
	if got := comes(c, "user7", nodes[2]); got != homes["user7"] {
		t.Errorf("the client went to %s, not to %s", got, homes["user7"])
	}
	if _, err := nodes[0].Parts().DrainNode(c.Ctx, nodes[1].Name(), admin.DrainRequest{}); err != nil {
		t.Fatal(err)
	}
	c.Until("the node is no longer named", func() error {
		if takers := nodes[0].Parts().Takers("tcp"); len(takers) != 2 {
			return fmt.Errorf("%+v", takers)
		}
		return nil
	})
	for id, home := range homes {
		if got := where(c, id, nodes[0]); got == nodes[1].Name() || home != nodes[1].Name() && got != home {
			t.Errorf("%s goes from %s to %s", id, home, got)
		}
	}
}
