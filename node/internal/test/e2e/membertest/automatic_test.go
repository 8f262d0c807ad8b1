package membertest

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/datadir"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
)

// inZone takes a node's zone from the first letter of its name.
func inZone(cfg *node.Config) { cfg.Zone = cfg.Name[:1] }

func leavesOnStop(cfg *node.Config) { cfg.LeaveOnStop = true }

// removesDeadNodes sets the shortest time that the cluster accepts.
func removesDeadNodes(cfg *node.Config) { cfg.RemoveAfter = 8 * testcluster.Fast.Lease }

// awaitStatus polls slowly, because health asks all nodes.
func awaitStatus(c *testcluster.Cluster, at *node.Node, what string, holds func(admin.ClusterStatus) bool) (s admin.ClusterStatus) {
	c.T.Helper()
	c.Until(what, func() (err error) {
		if s, err = at.Parts().ClusterStatus(c.Ctx); err == nil && !holds(s) {
			err = fmt.Errorf("%+v", s)
			time.Sleep(time.Second / 4)
		}
		return err
	})
	return s
}

func metricsOf(c *testcluster.Cluster, n *node.Node) string {
	c.T.Helper()
	r, err := c.HTTP().Get("http://" + n.Addrs().Admin + "/metrics")
	c.Must(err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	c.Must(err)
	return string(text)
}

// sigterm does to all nodes at once what imctl does after the signal. It returns the names of those that have left.
func sigterm(c *testcluster.Cluster, nodes ...*node.Node) (left []string) {
	var wg sync.WaitGroup
	for _, n := range nodes {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(c.Ctx, 45*time.Second)
			defer cancel()
			_ = n.StepDown(ctx) // the folder shows whether it has left
			c.Stop(n)
		})
	}
	wg.Wait()
	for _, n := range nodes {
		if n.Parts().Dir.HasSecret(datadir.Left) {
			left = append(left, n.Name())
		}
	}
	return left
}

// awaitMetric waits for a line, because a node surveys the margins in the background.
func awaitMetric(c *testcluster.Cluster, n *node.Node, line string) {
	c.T.Helper()
	c.Until(line, func() error {
		if !strings.Contains(metricsOf(c, n), "\n"+line+"\n") {
			return fmt.Errorf("the metrics of %s lack it", n.Name())
		}
		return nil
	})
}

func TestVotesFollowTheZones(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		a1 := c.Found("a1", inZone, func(cfg *node.Config) { cfg.Voters = 3 })
		a2, b1 := c.Join("a2", a1, inZone), c.Join("b1", a1, inZone)
		c.Dial("alice", b1).Stores(client.ToClient("carol"), "before")
		s := awaitStatus(c, b1, "three sound voters", func(s admin.ClusterStatus) bool { return s.MayFail == 1 })
		want := []admin.Zone{{Name: "a", NodesUp: 2, Voters: 2}, {Name: "b", NodesUp: 1, Voters: 1, MayFail: true}}
		hints := strings.Join(s.Hints, "\n")
		if s.ZoneMayFail || !slices.Equal(s.Zones, want) || !strings.Contains(hints, "loss of zone a, which has 2 of 3 voters: run nodes in three zones") {
			t.Errorf("in two zones: %+v", s)
		}
		awaitMetric(c, b1, "imroute_nodes_may_fail 1")
		awaitMetric(c, b1, "imroute_zone_may_fail 0")

		c1 := c.Join("c1", a1, inZone)
		awaitStatus(c, b1, "a vote in each zone", func(s admin.ClusterStatus) bool { return s.ZoneMayFail && s.Voters == 3 })
		c.Net.Unplug(c.Host("a2"))
		c.Kill(a1)
		c.Kill(a2)
		awaitStatus(c, c1, "a quorum without zone a", func(s admin.ClusterStatus) bool { return s.Health == admin.HealthDegraded && s.NodesDown == 2 })
		c.Dial("bob", c1).Stores(client.ToClient("carol"), "after")
		c.Reads("carol", 0, c1).Gets("alice:before", "bob:after")
		awaitMetric(c, b1, "imroute_nodes_may_fail 0")
	})
}

func TestLowerTargetTakesEffect(t *testing.T) {
	tier.CI(t, "five nodes")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Start(5)
		c.Dial("alice", nodes[0]).Stores(client.ToClient("carol"), "before")
		_, err := c.Admin.ChangeSettings(c.Ctx, admin.SettingsChange{TargetVoters: new(uint32(3))})
		c.Must(err)
		awaitStatus(c, nodes[0], "three voters", func(s admin.ClusterStatus) bool { return s.Voters == 3 && s.MayFail == 1 })
		c.Reads("carol", 0, nodes[4]).Gets("alice:before")
	})
}

// All nodes stop, at once or in turn, and start again with the same settings.
func TestWholeClusterStopsWithLeaveOnStop(t *testing.T) {
	tier.CI(t, "long stories in virtual time")
	for name, atOnce := range map[string]int{"at once": 6, "in turn": 1} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				c.OnLog = func(line string) {
					if strings.Contains(line, "stops without leaving") {
						t.Log(line)
					}
				}
				lan := &lanInMemory{}
				var cfgs []node.Config
				for i := range 6 {
					cfg := expecting(c, 2, fmt.Sprint("n", i+1), lan)
					cfg.LeaveOnStop = true
					cfgs = append(cfgs, cfg)
				}
				nodes := c.StartAll(cfgs...)
				cluster := nodes[0].ClusterID()
				alice := c.Dial("alice", nodes[0])
				alice.Stores(client.ToClient("carol"), "before")
				alice.HangUp()
				awaitStatus(c, nodes[0], "five sound voters", func(s admin.ClusterStatus) bool { return s.MayFail == 2 })

				var left []string
				began := time.Now()
				for group := range slices.Chunk(nodes, atOnce) {
					left = append(left, sigterm(c, group...)...)
				}
				if len(left) > 3 || atOnce == 1 && len(left) < 3 {
					t.Errorf("these nodes have left: %v", left)
				}
				t.Logf("%v have left, and all had stopped after %v", left, time.Since(began))

				// Those that have left start first. They are enough to found another cluster.
				var wg sync.WaitGroup
				for i, cfg := range cfgs {
					wg.Go(func() {
						if !slices.Contains(left, cfg.Name) {
							time.Sleep(20 * time.Second)
						}
						var err error
						if nodes[i], err = c.Open(cfg); err != nil {
							t.Error(err)
						}
					})
				}
				if wg.Wait(); t.Failed() {
					return
				}
				for _, n := range nodes {
					if n.ClusterID() != cluster {
						t.Fatalf("%s is in another cluster", n.Name())
					}
				}
				awaitStatus(c, nodes[0], "all are back", func(s admin.ClusterStatus) bool {
					return s.Health == admin.HealthOK && s.NodesUp == 6 && s.MayFail == 2
				})
				c.Reads("carol", 0, nodes[0]).Gets("alice:before")
			})
		})
	}
}

func TestThirdVoterStopsWithItsVote(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		reasons := make(chan string, 3)
		c.OnLog = func(line string) {
			if strings.Contains(line, "stops without leaving") {
				reasons <- line
			}
		}
		n1, _, n3 := c.Three(leavesOnStop)
		at := n3.Addrs()
		if left := sigterm(c, n3); len(left) > 0 || len(reasons) != 1 || !strings.Contains(<-reasons, "only 3 voter(s)") {
			t.Fatalf("it has left (%v), or does not say why not", left)
		}
		if again := c.StartNode(c.Again("n3", at)); again.ID() != n3.ID() {
			t.Error("it has become another member")
		}
		c.AwaitHealthy(n1) // so nothing is left of its drain
	})
}

func TestDeadNodeGoes(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Start(4)
		n1, dead := nodes[0], nodes[3]
		after := 8 * testcluster.Fast.Lease
		_, err := c.Admin.ChangeSettings(c.Ctx, admin.SettingsChange{RemoveAfterSeconds: new(uint32(after.Seconds()) - 1)})
		c.Must(testcluster.IsError(err, "shorter than the 40s"))
		_, err = c.Admin.ChangeSettings(c.Ctx, admin.SettingsChange{RemoveAfterSeconds: new(uint32(after.Seconds()))})
		c.Must(err)
		c.Kill(dead)
		c.AwaitState(n1, dead.ID(), raftfsm.Down)
		down := time.Now()
		awaitStatus(c, n1, "its removal", func(s admin.ClusterStatus) bool { return s.Health == admin.HealthOK && s.NodesDown == 0 })
		if took := time.Since(down); took < after-time.Second {
			t.Errorf("it was removed after %v", took)
		}
	})
}

func TestNewNodesGetTheirShare(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.NeedsVirtualTime(t)
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		const clients = 90
		nodes := c.Start(3, func(cfg *node.Config) { cfg.AutoRebalance = true })
		var users []*testcluster.User
		for i := range clients {
			users = append(users, c.Dial(fmt.Sprint("u", i), nodes[i%3]))
		}
		for i := range 3 {
			nodes = append(nodes, c.Join(fmt.Sprint("new", i), nodes[0]))
			time.Sleep(10 * time.Second) // machines do not come up at the same moment
		}
		c.Until("each node within a fifth of the mean", func() error {
			for _, n := range nodes {
				if count := n.Parts().Gateway.Count(); count < 12 || count > 18 {
					return fmt.Errorf("%s has %d clients", n.Name(), count)
				}
			}
			return nil
		})
		time.Sleep(90 * time.Second) // longer than the pause between two rebalances
		for _, u := range users {
			logins := 0
			for len(u.States) > 0 {
				if s := <-u.States; s.Kind == client.Connected {
					logins++
				}
			}
			if logins > 2 {
				t.Errorf("%v has moved %d times", u.ID(), logins-1)
			}
		}
	})
}

// The leader may have promoted a stopping node that does not know yet.
func TestVoterCannotRemoveItselfAtItsStop(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		_, _, n3 := c.Three()
		row, _ := n3.Parts().Table.Node(n3.ID())
		_, err := n3.Parts().Quorum.Propose(c.Ctx, &raftfsm.Command{Kind: raftfsm.KindNodeStop, Node: row.ID, Incarnation: row.Incarnation})
		c.Must(err)
		removal := &raftfsm.Command{Kind: raftfsm.KindNodeRemove, Node: row.ID, By: row.ID, Incarnation: row.Incarnation, Automatic: true}
		_, err = n3.Parts().Quorum.Propose(c.Ctx, removal)
		c.Must(testcluster.IsError(err, "still votes"))
	})
}

// A voter may be renewing or repairing its secrets at the moment of its removal.
func TestASecretStoredDuringTheRemovalIsDeleted(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		var dir atomic.Pointer[datadir.Dir]
		stored := make(chan error, 1)
		c.OnLog = func(line string) {
			if strings.Contains(line, `msg="left the cluster"`) {
				stored <- dir.Load().SetSecret(datadir.CAKey, []byte("late\n"))
			}
		}
		n4 := c.Start(4, leavesOnStop)[3]
		dir.Store(n4.Parts().Dir)
		if left := sigterm(c, n4); len(left) == 0 || len(stored) == 0 {
			t.Fatal("it has not left")
		}
		c.Must(<-stored)
		if dir.Load().HasSecret(datadir.CAKey) {
			t.Error("the folder of a former member has a key of the CA")
		}
	})
}
