package membertest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/datadir"
	"imroute/node/internal/cluster"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
)

// hasCAKey waits until a voter has its copy of the CA key. Without the key nobody could join after
// the others are lost.
func hasCAKey(c *testcluster.Cluster, n *node.Node) {
	c.T.Helper()
	c.Until("the CA key reaches "+n.Name(), func() error {
		_, err := os.Stat(n.Parts().Dir.SecretPath(datadir.CAKey))
		return err
	})
}

func TestRecover(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		addrs := map[string]wire.Addrs{"n1": n1.Addrs(), "n2": n2.Addrs(), "n3": n3.Addrs()}
		alice, bob := c.Dial("alice", n1, n3), c.Dial("bob", n3)
		alice.Sends("bob", "before", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("before")
		before := c.Route(n1, "bob").Epoch
		alice.Stores(client.ToClient("carol"), "stored before")
		c.Until("n3 has the stored message", func() error {
			if n3.Parts().Coordinator.Status().Changes != 1 {
				return errors.New("not yet")
			}
			return nil
		})

		_, refusal := cluster.Recover(cluster.RecoverConfig{Data: c.Dir("n3"), Peers: testcluster.OnlyVoter("n3")})
		if !errors.Is(refusal, cluster.ErrRecoverRunning) || !errors.Is(refusal, datadir.ErrInUse) {
			t.Fatalf("recovering a running node: %v", refusal)
		}

		hasCAKey(c, n3)
		t.Log("n3 misses entries that the others agree on; then all nodes stop")
		c.Stop(n3)
		late := c.Dial("late", n1)
		late.HangUp()
		c.Stop(n2)
		alone(c, n1)
		c.Stop(n1)

		for want, peers := range map[string][]cluster.RecoverPeer{
			"no member \"n9\"": testcluster.OnlyVoter("n3", "n9"), "is not among them": testcluster.OnlyVoter("n1"),
			"none is named": nil, "twice": testcluster.OnlyVoter("n3", n3.ID().String()),
			"voter": {{Node: "n3"}},
		} {
			if _, err := cluster.Recover(cluster.RecoverConfig{Data: c.Dir("n3"), Peers: peers}); !errors.Is(err, cluster.ErrRecoverPeers) ||
				testcluster.IsError(err, want) != nil {
				t.Errorf("peers %v: %v, want %q", peers, err, want)
			}
		}
		nowhere := filepath.Join(t.TempDir(), "typo")
		_, refusal = cluster.Recover(cluster.RecoverConfig{Data: nowhere, Peers: testcluster.OnlyVoter("n3")})
		if testcluster.IsError(refusal, "not the data folder") != nil {
			t.Errorf("a folder that does not exist: %v", refusal)
		}
		if _, err := os.Stat(nowhere); !os.IsNotExist(err) {
			t.Errorf("the folder was made: %v", err)
		}

		no := errors.New("no")
		if _, err := cluster.Recover(cluster.RecoverConfig{
			Data: c.Dir("n3"), Peers: testcluster.OnlyVoter("n3"), Confirm: func(cluster.RecoverPlan) error { return no },
		}); !errors.Is(err, no) {
			t.Fatalf("refused: %v", err)
		}
		var shown cluster.RecoverPlan
		plan, err := cluster.Recover(cluster.RecoverConfig{
			Data: c.Dir("n3"), Peers: testcluster.OnlyVoter("n3"), Confirm: func(p cluster.RecoverPlan) error { shown = p; return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		if plan.Generation != 1 || len(plan.Keep) != 1 || plan.Node.Name != "n3" || len(plan.Lose) != 2 ||
			!plan.Lose[0].Voter || plan.Routes == 0 || !plan.CAKey || shown.Recovery != plan.Recovery {
			t.Errorf("plan: %+v", plan)
		}
		dir, err := datadir.Open(c.Dir("n3"))
		if err != nil {
			t.Fatal(err)
		}
		half, err := dir.Recovered()
		if half.Pending || err != nil {
			t.Errorf("finished: %+v, %v", half, err)
		}
		half.Pending = true // as if the last step had been interrupted
		if err := errors.Join(dir.SetRecovered(half), dir.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Open(c.Again("n3", addrs["n3"])); testcluster.IsError(err, "was interrupted", "again") != nil {
			t.Fatalf("started in between: %v", err)
		}
		rerun, err := cluster.Recover(cluster.RecoverConfig{Data: c.Dir("n3"), Peers: testcluster.OnlyVoter(n3.ID().String())})
		if err != nil || rerun.Generation != 1 || rerun.Recovery != plan.Recovery {
			t.Fatalf("run again: %+v, %v", rerun, err)
		}

		t.Log("one is a cluster")
		recovering := time.Now()
		n3 = c.StartNode(c.Again("n3", addrs["n3"]))
		if g := n3.Parts().Table.Generation(); g != 1 {
			t.Errorf("generation %d, want 1", g)
		}
		for _, u := range []*testcluster.User{alice, bob} {
			c.Until(u.ID().ID+" has logged in again", func() error {
				r, err := c.TryRoute(n3, u.ID().ID)
				if err == nil && (!r.Found || u.State().Kind != client.Connected) {
					err = fmt.Errorf("%+v, %v", r, u.State())
				}
				return err
			})
		}
		if after := c.Route(n3, "bob"); after.Epoch <= before || wire.Epoch(after.Epoch).Generation() != 1 {
			t.Errorf("epoch %d after %d", after.Epoch, before)
		}
		alice.Sends("bob", "after", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("after")
		alice.Sends("late", "x", wire.AckOwner, wire.Offline, patience)
		if seq := alice.Stores(client.ToClient("carol"), "stored after").Seq; seq < uint64(recovering.UnixMicro()) {
			t.Errorf("the next message has number %d, which the lost nodes may have used", seq)
		}
		c.Reads("carol", 0, n3).Gets("alice:stored before", "alice:stored after")

		t.Log("lost members do not block anything: other nodes join, even under their names")
		c.AwaitState(n3, n1.ID(), raftfsm.Down)
		c.AwaitProblem(n3, "gave it up, it cannot return with its data: remove it with `imctl node remove n1`")
		old2 := c.Dir("n2")
		c.ReplaceDir("n2")
		n4, n2new := c.Join("n4", n3), c.Join("n2", n3)
		c.AwaitVoters(3, n3, n4, n2new)
		if err := n4.Parts().RemoveNode(c.Ctx, n1.ID().String(), false); err != nil {
			t.Errorf("removing a lost one: %v", err)
		}
		if g := n4.Parts().Lineage.Generation(); g != 1 || g != n3.Parts().Lineage.Generation() {
			t.Errorf("n4 is of generation %d, n3 of %d", g, n3.Parts().Lineage.Generation())
		}
		c.Verify(n3)

		t.Log("after a restart they are still one cluster")
		at4 := n4.Addrs()
		c.Stop(n4)
		n4 = c.StartNode(c.Again("n4", at4))
		dave := c.Dial("dave", n4)
		alice.Sends("dave", "hello", wire.AckOwner, wire.Delivered, patience)
		dave.Hears("hello")

		t.Log("the lost n2 restarts with its old folder and learns that its id was replaced")
		cfg := c.Again("n2", addrs["n2"])
		cfg.Data = old2
		ghost, err := c.Open(cfg)
		c.Must(err)
		defer func() { _ = c.Close(ghost) }()
		select {
		case <-ghost.Ready():
			t.Error("a node that was given up is ready")
		case <-time.After(testcluster.Fast.Lease):
		}
		alice.Sends("dave", "undisturbed", wire.AckOwner, wire.Delivered, patience)
		c.Verify(n3)
	})
}

// givenUp checks that n reports the recovery of its cluster, and keeps running. It then stops n, as an operator would.
func givenUp(c *testcluster.Cluster, n *node.Node) {
	c.T.Helper()
	c.AwaitProblem(n, "another cluster was recovered from this one")
	c.AwaitProblem(n, "--generation")
	c.Stop(n)
	if err := n.Wait(); err != nil {
		c.T.Errorf("%s ended with %v", n.Name(), err)
	}
}

// The lost majority comes back as a majority, with entries of its own, in every order.
func TestGivenUpMajorityReturns(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		addrs := map[string]wire.Addrs{"n1": n1.Addrs(), "n2": n2.Addrs(), "n3": n3.Addrs()}
		hasCAKey(c, n3)
		c.Stop(n3)
		for i := range 20 { // n1 and n2 continue the old cluster: same indexes, other entries
			c.Dial(fmt.Sprint("old", i), n1).HangUp()
		}
		c.Stop(n2)
		alone(c, n1)
		c.Stop(n1)
		if _, err := cluster.Recover(cluster.RecoverConfig{Data: c.Dir("n3"), Peers: testcluster.OnlyVoter("n3")}); err != nil {
			t.Fatal(err)
		}
		n3 = c.StartNode(c.Again("n3", addrs["n3"]))
		alice := c.Dial("alice", n3)
		epoch := c.Route(n3, "alice").Epoch
		term := n3.Parts().Store.Term()

		var old []*node.Node
		for _, name := range []string{"n1", "n2"} {
			n, err := c.Open(c.Again(name, addrs[name]))
			if err != nil {
				t.Fatal(err)
			}
			old = append(old, n)
		}
		givenUp(c, old[0])
		givenUp(c, old[1])
		if now := n3.Parts().Store.Term(); now != term {
			t.Errorf("they moved the term from %d to %d", term, now)
		}
		if r := c.Route(n3, "alice"); !r.Found || r.Epoch != epoch {
			t.Errorf("they moved a route: %+v, epoch was %d", r, epoch)
		}
		if alice.State().Kind != client.Connected {
			t.Errorf("alice: %v", alice.State())
		}

		t.Log("two nodes of the old cluster meet while n3 is away, and keep their data and their service when n3 returns")
		c.Stop(n3)
		for i, name := range []string{"n1", "n2"} {
			var err error
			if old[i], err = c.Open(c.Again(name, addrs[name])); err != nil {
				t.Fatal(err)
			}
		}
		c.AwaitReady(old[0])
		c.AwaitReady(old[1])
		c.Dial("past", old[0]).HangUp()
		mustKeepAt(c, old[0])
		n3 = c.StartNode(c.Again("n3", addrs["n3"]))
		c.AwaitProblem(n3, "from which this one was recovered, still works")
		for _, name := range []string{"n1", "n2"} { // the old cluster's own members must not end for these
			c.Must(n3.Parts().RemoveNode(c.Ctx, name, true))
		}
		c.Stop(old[0])
		time.Sleep(20 * time.Second) // n2 has no lease
		old[0] = c.StartNode(c.Again("n1", addrs["n1"]))
		mustKeepAt(c, old[1])
		if why := old[0].Parts().Member.RolloutObstacle(); !strings.Contains(why, "another cluster") {
			t.Errorf("the obstacle to a rollout is %q", why)
		}
		givenUp(c, old[0])
		givenUp(c, old[1])
		if r := c.Route(n3, "past"); r.Found {
			t.Errorf("a route of the past: %+v", r)
		}

		t.Log("with empty folders they join again under their names")
		c.ReplaceDir("n1")
		c.ReplaceDir("n2")
		n1, n2 = c.Join("n1", n3), c.Join("n2", n3)
		c.AwaitVoters(3, n1, n2, n3)
		c.Verify(n1)
	})
}

// Two of five nodes are left, and both are recovered. One of the two lacked some entries.
func TestRecoverTwo(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		at2, at3 := n2.Addrs(), n3.Addrs()
		hasCAKey(c, n3)
		c.Stop(n3)
		c.Dial("late", n1).HangUp()
		c.Stop(n2)
		alone(c, n1)
		c.Stop(n1)
		both := testcluster.OnlyVoter("n2", "n3")
		one, err := cluster.Recover(cluster.RecoverConfig{Data: c.Dir("n2"), Peers: both})
		if err != nil {
			t.Fatal(err)
		}

		t.Log("n3 was forgotten: n2 waits for n3, and n3 learns how to continue")
		if n2, err = c.Open(c.Again("n2", at2)); err != nil {
			t.Fatal(err)
		}
		if n3, err = c.Open(c.Again("n3", at3)); err != nil {
			t.Fatal(err)
		}
		givenUp(c, n3)
		two, err := cluster.Recover(cluster.RecoverConfig{Data: c.Dir("n3"), Peers: both, Generation: one.Generation})
		if err != nil || two.Recovery != one.Recovery {
			t.Fatalf("%+v and %+v: %v", one, two, err)
		}
		n3 = c.StartNode(c.Again("n3", at3))
		c.AwaitReady(n2)
		c.AwaitVoters(2, n2, n3)
		if n2.Parts().Table.Generation() != 1 || n3.Parts().Table.Generation() != 1 {
			t.Errorf("generations %d and %d", n2.Parts().Table.Generation(), n3.Parts().Table.Generation())
		}
		if err := n3.Parts().RemoveNode(c.Ctx, "n1", false); err != nil {
			t.Errorf("removing the lost one: %v", err)
		}
		c.Verify(n2)

		t.Log("a second loss of the majority begins another generation")
		c.Stop(n2)
		alone(c, n3)
		c.Stop(n3)
		again, err := cluster.Recover(cluster.RecoverConfig{Data: c.Dir("n3"), Peers: testcluster.OnlyVoter("n3")})
		if err != nil || again.Generation != 2 {
			t.Fatalf("%+v, %v", again, err)
		}
		n3 = c.StartNode(c.Again("n3", at3))
		c.Join("n9", n3)
	})
}

// The nodes that are left had no copy of the stored conversations. They begin new ones.
func TestRecoverWithoutCopies(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1", func(cfg *node.Config) { cfg.Voters = 1 })
		n2, n3 := c.Join("n2", n1), c.Join("n3", n1)
		at2, at3 := n2.Addrs(), n3.Addrs()
		alice := c.Dial("alice", n1, n2)
		alice.Stores(client.ToClient("bob"), "lost")
		for _, n := range []*node.Node{n3, n2, n1} {
			if err := n.Parts().Quorum.Refresh(c.Ctx); err != nil { // it knows of the store
				t.Fatal(err)
			}
			c.Stop(n)
		}
		for _, name := range []string{"n2", "n3"} {
			if plan, err := cluster.Recover(cluster.RecoverConfig{Data: c.Dir(name), Peers: testcluster.OnlyVoter("n2", "n3")}); err != nil || !plan.NoCopy {
				t.Fatal(plan, err)
			}
		}
		var err2, err3 error
		n2, err2 = c.Open(c.Again("n2", at2))
		n3, err3 = c.Open(c.Again("n3", at3))
		if err := errors.Join(err2, err3); err != nil {
			t.Fatal(err)
		}
		c.AwaitReady(n2)
		c.Until("a warning", func() error {
			return testcluster.IsError(n2.Parts().RemoveNode(c.Ctx, "n1", false), "may have the only complete replica")
		})
		c.Until("the lost node is removed", func() error { return n2.Parts().RemoveNode(c.Ctx, "n1", true) })
		alice.Stores(client.ToClient("bob"), "new")
		c.Reads("bob", 0, n3).Gets("alice:new")
	})
}

// The only copy of the stored conversations is on a node that loses its vote in a recovery. Another
// node without a vote never had a copy.
func TestRecoverWithCopyOfNonvoter(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1", func(cfg *node.Config) { cfg.Voters = 1 })
		nodes := []*node.Node{n1, c.Join("n2", n1), c.Join("n3", n1)}
		c.Dial("alice", n1).Stores(client.ToClient("bob"), "one")
		var again []node.Config
		for i := range nodes {
			n := nodes[len(nodes)-1-i]
			if err := n.Parts().Quorum.Refresh(c.Ctx); err != nil { // it knows of the store
				t.Fatal(err)
			}
			again = append(again, c.Again(n.Name(), n.Addrs()))
			c.Stop(n)
		}
		for _, cfg := range again {
			peers := []cluster.RecoverPeer{{Node: "n1"}, {Node: "n2", Voter: true}, {Node: "n3"}}
			if _, err := cluster.Recover(cluster.RecoverConfig{Data: cfg.Data, Peers: peers}); err != nil {
				t.Fatal(err)
			}
		}
		for i, cfg := range again {
			var err error
			if nodes[i], err = c.Open(cfg); err != nil {
				t.Fatal(err)
			}
		}
		c.Dial("alice/again", nodes[0]).Stores(client.ToClient("bob"), "two")
		c.Reads("bob", 0, nodes[1]).Gets("alice:one", "alice/again:two")
	})
}

// A data folder that was restored from a backup lacks the later promises of its node. Such a node
// must not take part.
func TestOldBackup(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three()
		c.Stop(n3)
		cfg := c.Config("n3")
		backup := t.TempDir()
		if err := os.CopyFS(backup, os.DirFS(cfg.Data)); err != nil {
			t.Fatal(err)
		}
		n3 = c.StartNode(cfg)
		c.Stop(n3)
		if err := errors.Join(os.RemoveAll(cfg.Data), os.CopyFS(cfg.Data, os.DirFS(backup))); err != nil {
			t.Fatal(err)
		}
		old, err := c.Open(cfg)
		if err == nil {
			err = old.Wait()
			c.Stop(old)
		}
		if why := testcluster.IsError(err, "older copy", "imctl node remove n3"); why != nil {
			t.Error(why)
		}
		c.Leader(n1, n2)
	})
}
