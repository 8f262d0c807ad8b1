package membertest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// behindSlowLine starts three voters with a store, and a fourth node whose copy takes over a minute.
func behindSlowLine(c *testcluster.Cluster) (voters []*node.Node, fresh *node.Node) {
	smallLog := func(cfg *node.Config) { cfg.StoreLog = 32 << 10 }
	voters = c.Start(3, leavesOnStop, smallLog)
	alice := c.Dial("alice", voters[0])
	alice.Stores(client.ToClient("carol"), "first")
	random, payload := rand.NewChaCha8([32]byte{}), make([]byte, 8<<10)
	for range 200 {
		_, _ = random.Read(payload)
		alice.Stores(client.ToClient("nobody"), string(payload))
	}
	alice.HangUp()
	for _, n := range voters {
		c.Net.Set(c.Host(n.Name()), c.Host("n4"), simnet.Path{BulkRate: 20_000})
	}
	return voters, c.Join("n4", voters[0], leavesOnStop, smallLog)
}

func storeStatusOf(c *testcluster.Cluster, n *node.Node) admin.StoreNode {
	c.T.Helper()
	status, err := n.Parts().StoreStatus(c.Ctx)
	c.Must(err)
	return status.Nodes[slices.IndexFunc(status.Nodes, func(s admin.StoreNode) bool { return s.Name == n.Name() })]
}

func awaitRollout(c *testcluster.Cluster, n *node.Node) {
	c.T.Helper()
	for end := time.Now().Add(10 * time.Minute); !n.Parts().ReadyForRollout().Ready; time.Sleep(time.Second / 4) {
		if time.Now().After(end) {
			c.T.Fatalf("%s is not ready: %v", n.Name(), n.Parts().ReadyForRollout().Reasons)
		}
	}
}

func TestTheCopyComesBeforeTheStop(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		voters, fresh := behindSlowLine(c)
		time.Sleep(20 * time.Second)
		// The slow line may also cost the node its leader for a moment.
		awaitStatus(c, voters[0], "no problem, but a hint about the copy", func(s admin.ClusterStatus) bool {
			hints := strings.Join(s.Hints, "\n")
			return s.Health == admin.HealthOK && strings.Contains(hints, "on node n4 could not take over yet: it is receiving") && fresh.Parts().Ready().Ready
		})
		if fresh.Parts().ReadyForRollout().Ready {
			t.Error("a rollout does not wait for the copy")
		}
		if s := storeStatusOf(c, fresh); !s.Spare || s.Transfer == nil {
			t.Errorf("during the copy: %+v", s)
		}
		c.Verify(voters[0])
		c.Reads("carol", 0, fresh).Gets("alice:first")

		awaitRollout(c, fresh)
		if s := storeStatusOf(c, fresh); !s.Spare || !s.Copy || s.Transfer != nil || s.Lag != 0 || s.Changes != storeStatusOf(c, voters[0]).Changes {
			t.Errorf("after the copy: %+v", s)
		}
		began := time.Now()
		if left := sigterm(c, voters[0]); len(left) == 0 || time.Since(began) > 10*time.Second {
			t.Errorf("%v have left after %v", left, time.Since(began))
		}
		awaitStatus(c, fresh, "three sound voters", func(s admin.ClusterStatus) bool { return s.Health == admin.HealthOK && s.MayFail == 1 })
		if s := storeStatusOf(c, fresh); s.Spare {
			t.Errorf("as a voter: %+v", s)
		}
	})
}

func TestVoterSaysWhatIsAtRisk(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		voters, _ := behindSlowLine(c)
		ctx, cancel := context.WithTimeout(c.Ctx, 45*time.Second)
		defer cancel()
		c.Must(testcluster.IsError(voters[0].StepDown(ctx), "the time to stop was over", "of 4 voters", "stored messages is 2", "may be lost"))
	})
}

// A spare that was away must not serve what was recalled meanwhile, and one that has left gets nothing more.
func TestSpareFollowsDeletionsUntilItLeaves(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, _, _ := c.Three()
		sent := c.Dial("alice", n1).Stores(client.ToClient("carol"), "secret")
		spare := c.Join("n4", n1, leavesOnStop)
		awaitRollout(c, spare)
		at := spare.Addrs()
		c.Kill(spare)
		c.Must(c.API(n1).Recall(c.Ctx, admin.ConversationRef{User: "alice", Kind: wire.ToUser, With: "carol"}, sent.Seq))
		cfg := c.Again("n4", at)
		leavesOnStop(&cfg)
		spare = c.StartNode(cfg)
		page, err := c.Dial("carol", spare).History(c.Ctx, client.ToClient("alice"), client.Page{})
		if err != nil || len(page) != 1 || len(page[0].Payload) != 0 {
			t.Errorf("the spare serves %+v, %v", page, err)
		}
		awaitRollout(c, spare)
		if check, err := n1.Parts().VerifyStore(c.Ctx); err != nil || !check.Agree || len(check.Nodes) != 4 {
			t.Errorf("the copies: %+v, %v", check, err)
		}

		if left := sigterm(c, spare); len(left) == 0 {
			t.Fatal("it has not left")
		}
		c.Until("the writer to drop the spare", func() error {
			for _, n := range c.Running() {
				if members := n.Parts().Coordinator.SpareBacklog(c.Ctx); members != nil && len(members) == 0 {
					return nil
				}
			}
			return errors.New("it still follows the log")
		})
	})
}

func TestDeadVoterDoesNotHoldUpRebalancing(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(func(cfg *node.Config) { cfg.AutoRebalance = true })
		for i := range 15 {
			c.Dial(fmt.Sprint("a", i), n1)
			c.Dial(fmt.Sprint("b", i), n2)
		}
		c.Kill(n3)
		fresh := c.Join("n4", n1)
		time.Sleep(8 * testcluster.Fast.Lease) // until the dead voter is lost
		c.Until("clients at the new node", func() error {
			if count := fresh.Parts().Gateway.Count(); count < 8 {
				return fmt.Errorf("it has %d", count)
			}
			return nil
		})
	})
}

// A default name comes from the address. Its node may have moved, and must then keep its place even while it is down.
func TestNewMachineAtTheFormerAddressOfAMember(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	for name, down := range map[string]bool{"that runs": false, "that restarts": true} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				machine := func(folder string, host int) node.Config {
					cfg := c.Attach(c.Config(folder))
					cfg.Name, cfg.Mesh.Bind = "", fmt.Sprintf("127.2.0.%d:7900", host)
					cfg.Join = []string{"127.2.0.1", "127.2.0.2", "127.2.0.3"}
					cfg.Discover = node.Discover{Cluster: "chat", Secret: "correct horse battery", Expect: 3, Wait: 500 * time.Millisecond}
					return cfg
				}
				nodes := c.StartAll(machine("a", 1), machine("b", 2), machine("c", 3))
				c.AwaitVoters(3, nodes...)
				c.Stop(nodes[2])
				moved := c.StartNode(machine("c", 4))
				if down {
					c.Stop(moved)
				}
				fresh := c.StartNode(machine("d", 3))
				if !strings.HasPrefix(fresh.Name(), moved.Name()+"-") {
					t.Errorf("the new node is called %s, and the old one %s", fresh.Name(), moved.Name())
				}
				if down {
					c.StartNode(machine("c", 4))
				}
				c.Stop(fresh)
				c.StartNode(machine("d", 3))
				awaitStatus(c, nodes[0], "four nodes", func(s admin.ClusterStatus) bool { return s.Health == admin.HealthOK && s.NodesUp == 4 })
			})
		})
	}
}
