package membertest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
)

// In these tests the voters change while dead nodes still count as up, because their leases have not ended.

// unplug disconnects nodes at the same moment.
func unplug(c *testcluster.Cluster, nodes ...*node.Node) {
	for _, n := range nodes {
		c.Net.Unplug(c.Host(n.Name()))
	}
}

// askForRole records an operator's command without the command's own checks and waits.
func askForRole(c *testcluster.Cluster, at, n *node.Node, role raftfsm.Role) {
	c.T.Helper()
	r, err := at.Parts().Quorum.Propose(c.Ctx, &raftfsm.Command{Kind: raftfsm.KindNodeRole, Node: n.ID(), Role: role})
	c.Must(err, r.Err())
}

// Two of five voters die, and so does the node that would be the best successor of a third.
func TestStoppingVoterGetsALiveSuccessor(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		c.OnLog = func(line string) {
			if strings.Contains(line, "stops without leaving") {
				t.Log(line)
			}
		}
		b1 := c.Found("b1", inZone)
		a1, c1, c2 := c.Join("a1", b1, inZone, leavesOnStop), c.Join("c1", b1, inZone), c.Join("c2", b1, inZone)
		c.Join("b2", b1, inZone)
		c.AwaitVoters(5, b1)
		d1 := c.Join("d1", b1, inZone)
		c.Join("b3", b1, inZone)
		c.Join("b4", b1, inZone)
		c.Dial("alice", b1).Stores(client.ToClient("carol"), "before")
		awaitStatus(c, b1, "five sound voters", func(s admin.ClusterStatus) bool { return s.MayFail == 2 })

		unplug(c, c1, c2, d1)
		if left := sigterm(c, a1); len(left) != 1 {
			t.Fatal("a1 has stopped without leaving")
		}
		c.Dial("bob", b1).Stores(client.ToClient("carol"), "after")
		c.Reads("carol", 0, b1).Gets("alice:before", "bob:after")
	})
}

func TestOperatorPromotesADeadNode(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, n3 := c.Three()
		n4 := c.Join("n4", n1)
		time.Sleep(time.Second) // the leader hears that it has caught up
		unplug(c, n3, n4)
		askForRole(c, n1, n4, raftfsm.RoleVoter)
		c.AwaitState(n1, n4.ID(), raftfsm.Down)
		c.AwaitVoters(3, n1)
	})
}

func TestOnlyVoterHandsOverToALiveNode(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1", func(cfg *node.Config) { cfg.Voters = 1 })
		c.Join("n2", n1)
		c.Join("n3", n1)
		others := slices.DeleteFunc(n1.Parts().Table.Nodes(), func(n raftfsm.Node) bool { return n.ID == n1.ID() })
		dead, live := c.Named(others[0].Name), c.Named(others[1].Name) // in the order in which they are tried
		unplug(c, dead)
		c.Must(n1.Parts().Member.Leave(n1.ID()))
		c.AwaitLeft(n1)
		c.Dial("alice", live).Stores(client.ToClient("carol"), "after")
	})
}

// The leader asks all nodes whether a voter can be spared, and waits two seconds for a dead one. Another one answers, and
// dies meanwhile. Three of five voters are a majority, and two of four are not.
func TestDemotionKeepsTheMajority(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Start(5)
		leader := c.Leader(nodes...)
		others := slices.DeleteFunc(slices.Clone(nodes), func(n *node.Node) bool { return n == leader })
		unplug(c, others[0])
		askForRole(c, leader, others[2], raftfsm.RoleNonVoter)
		time.Sleep(time.Second)
		unplug(c, others[1])
		c.AwaitState(leader, others[1].ID(), raftfsm.Down)
		c.AwaitVoters(5, leader)
	})
}

// The same for the copies of the store, which follow the routing table's voters later. The table keeps two of three.
func TestDemotionKeepsTheMajorityOfTheCopies(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Start(5)
		leader := c.Leader(nodes...)
		c.Dial("alice", leader).Stores(client.ToClient("carol"), "before")
		awaitStatus(c, leader, "five sound copies", func(s admin.ClusterStatus) bool { return s.MayFail == 2 })
		others := slices.DeleteFunc(slices.Clone(nodes), func(n *node.Node) bool { return n == leader || n.ID() == leader.Parts().Coordinator.Writer() })
		live, dead, dying := others[0], others[1], others[2]

		unplug(c, dead)
		for _, n := range []*node.Node{live, dead} {
			askForRole(c, leader, n, raftfsm.RoleNonVoter)
			c.Must(leader.Parts().Store.Demote(c.Ctx, n.ID())) // the leader would wait as long as the writer does
			time.Sleep(time.Second / 2)
		}
		unplug(c, dying)
		c.AwaitState(leader, dying.ID(), raftfsm.Down)
		c.Dial("bob", leader).Stores(client.ToClient("carol"), "after")
	})
}
