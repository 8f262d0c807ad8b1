package membertest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"imroute/mesh"
	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/datadir"
	"imroute/node/internal/cluster"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// replaceAllBut stops a non-voter, and replaces every node that it knows. It returns the settings that restart it.
func replaceAllBut(c *testcluster.Cluster) (away node.Config, present []*node.Node) {
	c.T.Helper()
	old := c.Start(3)
	n := c.Join("away", old[0], func(cfg *node.Config) { cfg.NonVoter = true })
	away = c.Again("away", n.Addrs())
	c.Stop(n)
	for i := range 3 {
		present = append(present, c.Join(fmt.Sprint("new", i), old[0]))
	}
	for _, n := range old {
		c.Must(n.Leave(c.Ctx))
		c.Stop(n)
	}
	c.AwaitVoters(3, present...)
	return away, present
}

func TestNodeThatKnowsNobodyReturns(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		cfg, present := replaceAllBut(c)

		t.Log("without an address, it names the cause")
		away, err := c.Open(cfg)
		c.Must(err)
		s := awaitStatus(c, away, "the cause", func(s admin.ClusterStatus) bool {
			return len(s.Problems) > 0 && strings.Contains(s.Problems[0], "were replaced while it was away")
		})
		if all := strings.Join(s.Problems, "\n"); strings.Contains(all, "raft recover") || !strings.Contains(all, "--join 127.0.0.1:") {
			t.Errorf("its advice: %s", all)
		}
		c.Stop(away)

		cfg.Join = []string{present[0].Addrs().Mesh}
		if again := c.StartNode(cfg); again.ID() != away.ID() {
			t.Error("it has become another member")
		}
		awaitStatus(c, present[0], "health", func(s admin.ClusterStatus) bool { return s.Health == admin.HealthOK && s.NodesUp == 4 })
	})
}

func TestNeedlessRecoveryConcernsOnlyItsNode(t *testing.T) {
	t.Run("member", func(t *testing.T) { recoverNeedlessly(t, false) })
	t.Run("removed", func(t *testing.T) { recoverNeedlessly(t, true) })
}

func recoverNeedlessly(t *testing.T, removed bool) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		cfg, present := replaceAllBut(c)
		if removed { // so nobody dials it
			c.Must(present[0].Parts().RemoveNode(c.Ctx, "away", false))
			cfg.Join = []string{present[0].Addrs().Mesh}
		}
		_, err := cluster.Recover(cluster.RecoverConfig{Data: cfg.Data, Peers: testcluster.OnlyVoter("away")})
		c.Must(err)
		away, err := c.Open(cfg)
		c.Must(err)
		c.AwaitProblem(away, "from which this one was recovered, still works")
		c.AwaitReady(away)
		mustKeepAt(c, away)
		for _, n := range present {
			if st, err := n.Parts().ClusterStatus(c.Ctx); err != nil || strings.Contains(strings.Join(st.Problems, ""), "another cluster") {
				t.Errorf("the health at %s: %q, %v", n.Name(), st.Problems, err)
			}
			c.Dial("at-"+n.Name(), n).Sends("nobody", "hello", wire.AckOwner, wire.Offline, patience)
		}
	})
}

func TestRecoverRefusesWhileTheClusterWorks(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		c.AwaitHealthy(n3)
		c.Stop(n3)
		check := func() error { return cluster.CheckMajorityLost(c.Ctx, c.Dir("n3"), c.ListenPacket) }
		if err := check(); !errors.Is(err, cluster.ErrRecoverNeedless) {
			t.Errorf("with two of three: %v", err)
		}
		c.Stop(n2)
		c.Until("the end of the last lease", check)
		c.Stop(n1)
		c.Must(check())
	})
}

// Only the proof of an automatic removal makes a node delete its state.
func TestRemovedNodeReturns(t *testing.T) {
	tier.CI(t, "long stories in virtual time")
	goesBySelf := func(c *testcluster.Cluster, at *node.Node) {
		awaitStatus(c, at, "the removal", func(s admin.ClusterStatus) bool { return s.NodesUp == 3 && s.NodesDown == 0 })
	}
	for name, test := range map[string]struct {
		remove  func(c *testcluster.Cluster, at *node.Node)
		returns bool
	}{
		"after its time": {goesBySelf, true},
		"after its time and a new CA": {func(c *testcluster.Cluster, at *node.Node) {
			first := at.Parts().Secrets.Identity().CA()
			c.Must(c.Leader(c.Running()...).Parts().Rotate(c.Ctx, admin.SecretCA))
			goesBySelf(c, at)
			for _, n := range c.Running() {
				c.Until("the new CA alone", func() error {
					if cas := n.Parts().Secrets.Identity().CAs(); len(cas) > 1 || cas[0] == first {
						return errors.New("the old one is still trusted")
					}
					return nil
				})
			}
		}, true},
		"during an operator's leave": {func(c *testcluster.Cluster, at *node.Node) {
			dir, err := datadir.Open(c.Dir("n4"))
			c.Must(err)
			c.Must(dir.SetLeaving(datadir.DrainAgreed), dir.Close())
			goesBySelf(c, at)
		}, false},
		"by an operator": {func(c *testcluster.Cluster, at *node.Node) {
			c.Until("the removal", func() error { return at.Parts().RemoveNode(c.Ctx, "n4", false) })
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				lan := &lanInMemory{}
				var cfgs []node.Config
				for i := range 4 {
					cfg := expecting(c, 4, fmt.Sprint("n", i+1), lan)
					removesDeadNodes(&cfg)
					cfgs = append(cfgs, cfg)
				}
				nodes := c.StartAll(cfgs...)
				c.Dial("alice", nodes[0]).Stores(client.ToClient("carol"), "before")
				awaitStatus(c, nodes[0], "three sound voters", func(s admin.ClusterStatus) bool { return s.MayFail == 1 })
				notes := filepath.Join(cfgs[3].Data, "notes.txt")
				c.Must(os.WriteFile(notes, []byte("an operator's file"), 0o600))
				c.Kill(nodes[3])
				test.remove(c, nodes[0])

				again, err := node.Start(c.Ctx, c.Attach(cfgs[3]), c.Log("n4"))
				if !test.returns {
					_, second := c.Open(cfgs[3])
					if !errors.Is(err, ownership.ErrRemoved) || !errors.Is(second, ownership.ErrRemoved) || errors.Is(second, cluster.ErrStartOver) {
						t.Errorf("its starts end with %v, and %v", err, second)
					}
					return
				}
				c.Must(err)
				c.Add(again)
				if _, err := os.Stat(notes); again.ID() == nodes[3].ID() || err != nil {
					t.Errorf("it has its old id, or lost a file that is not its own: %v", err)
				}
				c.Reads("carol", 0, again).Gets("alice:before")
			})
		})
	}
}

// The founder has only --bootstrap, which must not make a second cluster of its folder.
func TestLeftFounderFoundsNothing(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Start(4, leavesOnStop)
		if left := sigterm(c, nodes[0]); len(left) == 0 {
			t.Fatal("it has not left")
		}
		cfg := c.Config("n1")
		cfg.Bootstrap = true
		if _, err := c.Open(cfg); !errors.Is(err, ownership.ErrRemoved) || testcluster.IsError(err, "a valid token") != nil {
			t.Fatalf("its start ends with %v", err)
		}
		if again := c.Join("n1", nodes[1]); again.ClusterID() != nodes[1].ClusterID() {
			t.Error("it is in another cluster")
		}
	})
}

// A used-up token cannot ask who has removed the node. Its starts end as in 0.7.0, even if nobody answers at --join.
func TestRemovedNodeEndsAsRemovedWithoutItsCluster(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, _ := c.Three()
		cfg := c.Joining("n4", n1)
		c.Kill(c.StartNode(cfg))
		c.Until("the removal", func() error { return n1.Parts().RemoveNode(c.Ctx, "n4", false) })
		if _, err := node.Start(c.Ctx, c.Attach(cfg), c.Log("n4")); !errors.Is(err, ownership.ErrRemoved) {
			t.Fatalf("its first start ends with %v", err)
		}
		c.StopAll()
		if _, err := c.Open(cfg); !errors.Is(err, ownership.ErrRemoved) {
			t.Errorf("its next start ends with %v", err)
		}
	})
}

// A start that cannot join deletes nothing, and spoils no later one.
func TestReturnWaitsForAValidToken(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, _ := c.Three(removesDeadNodes)
		usedUp := c.Joining("n4", n1)
		n4 := c.StartNode(usedUp)
		c.Kill(n4)
		awaitStatus(c, n1, "the removal", func(s admin.ClusterStatus) bool { return s.NodesUp == 3 && s.NodesDown == 0 })
		nobody := c.Joining("n4", n1)
		nobody.Join = []string{"127.0.0.1:9"}
		for _, try := range []struct {
			cfg  node.Config
			want string
		}{{usedUp, "was removed"}, {usedUp, "used up"}, {nobody, "no answer"}} {
			_, err := node.Start(c.Ctx, c.Attach(try.cfg), c.Log("n4"))
			c.Must(testcluster.IsError(err, try.want))
			_, err = os.Stat(filepath.Join(c.Dir("n4"), "raft", "raft.db"))
			c.Must(err)
		}
		c.Join("n4", n1)
	})
}

// A part that adds a file to the data folder must say whether it outlasts the membership.
func TestStartOverLeavesNoState(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, _ := c.Three()
		c.Dial("alice", n1).Stores(client.ToClient("carol"), "secret")
		c.AwaitRedundancy(t)
		c.Stop(n1)
		dir, err := datadir.Open(c.Dir("n1"))
		c.Must(err)
		c.Must(dir.StartOver(), dir.Close())
		c.Must(filepath.WalkDir(c.Dir("n1"), func(path string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() && !strings.HasPrefix(e.Name(), "mark-") && !slices.Contains([]string{"lock", "node.json", "boot.json"}, e.Name()) {
				t.Errorf("%s remains", path)
			}
			return err
		}))
	})
}

// A cluster that was recovered from an old state lacks members that were never removed.
func TestInquiryNeedsTokenAndLineage(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		token, err := identity.ParseToken(c.Token(n1))
		c.Must(err)
		ask := func(token identity.Token, id wire.NodeID, lineage uint32) (*mesh.JoinReply, error) {
			return mesh.Join(c.Ctx, mesh.JoinConfig{
				Addrs: []string{n1.Addrs().Mesh}, Token: token, Key: identity.NewKey(), Listen: c.ListenPacket,
				Request: mesh.JoinRequest{Node: id, Inquiry: &mesh.Standing{Lineage: lineage}},
			})
		}
		for id, removed := range map[wire.NodeID]bool{n1.ID(): false, n1.ID() + 1: true} {
			if r, err := ask(token, id, 1); err != nil || r.Removed != removed || r.MayReturn != removed || r.CertPEM != nil {
				t.Errorf("%+v, %v; want removed: %t", r, err, removed)
			}
		}
		_, err = ask(token, n1.ID()+1, 2)
		c.Must(testcluster.IsError(err, "different recoveries"))
		_, err = ask(identity.NewToken(token.CAHash), n1.ID()+1, 1)
		c.Must(testcluster.IsError(err, "does not know this token"))
	})
}
