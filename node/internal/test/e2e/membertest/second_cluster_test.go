package membertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/datadir"
	"imroute/node/hold"
	"imroute/node/internal/base/system"
	"imroute/node/internal/cluster"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

func meshOf(c *testcluster.Cluster, name string) string {
	return simnet.Addr(c.Host(name)).String() + ":7900"
}

// listing describes a node with a secret whose --join has the nodes of these names.
func listing(c *testcluster.Cluster, name string, expect int, listed ...string) node.Config {
	cfg := c.Config(name)
	cfg.Mesh.Bind = meshOf(c, name)
	cfg.Discover = node.Discover{Cluster: "office", Secret: "correct horse battery", Wait: 500 * time.Millisecond, Expect: expect}
	for _, other := range listed {
		cfg.Join = append(cfg.Join, meshOf(c, other))
	}
	return cfg
}

func keepAt(c *testcluster.Cluster, n *node.Node) error {
	r, err := c.API(n).Send(c.Ctx, admin.SendRequest{To: "bob", Payload: new("order"), Keep: true})
	if err == nil && r.Code != wire.Stored {
		err = errors.New(r.Result)
	}
	return err
}

func mustKeepAt(c *testcluster.Cluster, n *node.Node) {
	c.Until("a stored message", func() error { return keepAt(c, n) })
}

func awaitSuperseded(c *testcluster.Cluster, n *node.Node) {
	c.T.Helper()
	c.Until(n.Name()+" to stop serving", func() error {
		if ready := n.Parts().Ready(); ready.Ready || !strings.Contains(strings.Join(ready.Reasons, ""), "move their data folders aside") {
			return fmt.Errorf("%+v", ready)
		}
		return nil
	})
}

func expectServing(c *testcluster.Cluster, nodes ...*node.Node) {
	c.T.Helper()
	time.Sleep(20 * time.Second)
	for _, n := range nodes {
		if ready := n.Parts().Ready(); !ready.Ready {
			c.T.Fatalf("%s does not serve: %v", n.Name(), ready.Reasons)
		}
	}
}

// rejoin does what imctl does with nodes that end to join another cluster.
func rejoin(c *testcluster.Cluster, nodes []*node.Node, cfgs ...node.Config) []*node.Node {
	c.T.Helper()
	for _, n := range nodes {
		awaitSuperseded(c, n)
		if err := n.Wait(); !errors.Is(err, cluster.ErrStartOver) {
			c.T.Fatalf("%s has ended with %v", n.Name(), err)
		}
		c.Stop(n)
	}
	return c.StartAll(cfgs...)
}

func TestNewNodesWaitForTheFirstOne(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		first := c.StartNode(listing(c, "n1", 1, "n1"))
		c.Stop(first)
		cfg := func(name string) node.Config { return listing(c, name, 0, "n1", "n2", "n3") }
		started := make(chan []*node.Node)
		// With n4, there are as many new nodes as addresses.
		go func() { started <- c.StartAll(cfg("n2"), cfg("n3"), cfg("n4")) }()
		time.Sleep(wait.Patience / 2)
		c.StartNode(cfg("n1"))
		for _, n := range <-started {
			if n.ClusterID() != first.ClusterID() {
				t.Errorf("%s is in a second cluster", n.Name())
			}
		}
	})
}

func TestFounderWithoutItsDiskFoundsNothing(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		real := func(cfg *node.Config) { cfg.Dev, cfg.Mesh.Bind = false, meshOf(c, cfg.Name) }
		began := time.Now()
		n1 := c.Found("n1", real)
		if took := time.Since(began); took > 500*time.Millisecond {
			t.Errorf("the first start took %v", took)
		}
		n2, n3 := c.Join("n2", n1, real), c.Join("n3", n1, real)
		c.AwaitVoters(3, n1, n2, n3)
		c.Kill(n1)
		c.ReplaceDir("n1")
		again := c.Config("n1")
		real(&again)
		again.Bootstrap = true
		for _, pause := range []time.Duration{0, 700 * time.Millisecond, time.Minute} {
			time.Sleep(pause)
			if _, err := c.Open(again); testcluster.IsError(err, "no cluster was founded, because cluster "+n2.ClusterID()) != nil {
				t.Fatalf("after %v: %v", pause, err)
			}
		}
		c.AwaitVoters(3, c.Join("n1", n2, real), n2, n3)
	})
}

// Of the younger cluster, only y1 ever lists the older one.
func TestYoungerClusterWithDataStops(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		older := c.StartNode(listing(c, "o1", 1, "o1"))
		mustKeepAt(c, older)
		time.Sleep(2 * time.Second)
		cfgs := []node.Config{listing(c, "y1", 2, "y1", "y2", "o1"), listing(c, "y2", 2, "y1", "y2")}
		c.Net.Paths.CutBetween(c.Host("y1"), c.Host("o1"))
		younger := c.StartAll(cfgs...)
		mustKeepAt(c, younger[0])
		_, err := younger[1].Hold(c.Ctx, "agent", hold.Handler{})
		c.Must(err)

		c.Net.Paths.Heal()
		healed := time.Now()
		refuses := func(n *node.Node) {
			t.Helper()
			awaitSuperseded(c, n)
			if err := keepAt(c, n); testcluster.IsError(err, "superseded") != nil {
				t.Errorf("%s stores: %v", n.Name(), err)
			}
		}
		refuses(younger[0])
		refuses(younger[1])
		if took := time.Since(healed); took > 8*time.Second {
			t.Errorf("both clusters served for %v", took)
		}
		ctx, cancel := context.WithTimeout(c.Ctx, 5*time.Second)
		defer cancel()
		if r, _ := younger[0].Send(ctx, "agent", []byte("work")); r.Code == wire.Delivered {
			t.Error("the younger cluster delivers")
		}
		if _, err := younger[0].Hold(ctx, "another", hold.Handler{}); err == nil {
			t.Error("the younger cluster gives out ids")
		}
		expectServing(c, older)
		if st, err := older.Parts().ClusterStatus(c.Ctx); err != nil || !strings.Contains(strings.Join(st.Problems, ""), "The other has stopped serving") {
			t.Errorf("the older cluster reports %q, %v", st.Problems, err)
		}
		if n := c.StartNode(listing(c, "new", 2, "y1", "y2", "o1")); n.ClusterID() != older.ClusterID() {
			t.Error("a new node has joined the younger cluster")
		}

		// A restart changes nothing, even without the older cluster, and an operator can read the data.
		c.StopAll()
		for i, cfg := range cfgs {
			younger[i], err = c.Open(cfg)
			c.Must(err)
		}
		c.Until("the stored message", func() error {
			page, err := c.API(younger[0]).Changes(c.Ctx, admin.ChangeQuery{})
			if err == nil && len(page.Changes) == 0 {
				err = errors.New("there is none")
			}
			return err
		})
		refuses(younger[0])

		// The operator keeps the younger cluster.
		c.StopAll()
		for _, cfg := range cfgs {
			c.Must(os.Remove(filepath.Join(cfg.Data, string(datadir.Superseded))))
		}
		mustKeepAt(c, c.StartAll(cfgs...)[0])
	})
}

// countedPlace counts the backups that it gets, and keeps none.
type countedPlace struct{ saves atomic.Int64 }

func (*countedPlace) List(context.Context, string) ([]time.Time, error) { return nil, nil }
func (*countedPlace) Remove(context.Context, string, time.Time) error   { return nil }

func (p *countedPlace) Save(context.Context, string, time.Time, io.Reader, int64) error {
	p.saves.Add(1)
	return nil
}

func TestSupersededClusterMakesNoBackups(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		mustKeepAt(c, c.StartNode(listing(c, "older", 1, "older")))
		time.Sleep(2 * time.Second)
		cfg, place := listing(c, "younger", 1, "younger", "older"), &countedPlace{}
		cfg.Backups = node.Backups{To: place, Every: time.Minute}
		c.Net.Paths.CutBetween(c.Host("younger"), c.Host("older"))
		younger := c.StartNode(cfg)
		mustKeepAt(c, younger)
		time.Sleep(10 * time.Second)

		c.Net.Paths.Heal()
		awaitSuperseded(c, younger)
		before := place.saves.Load()
		time.Sleep(2 * time.Minute)
		if after := place.saves.Load(); before == 0 || after != before {
			t.Errorf("the cluster made %d backups while it served, and %d afterwards", before, after-before)
		}
	})
}

func TestEmptyClusterJoinsTheOther(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	for name, emptyIsOlder := range map[string]bool{"younger": false, "older, and idle": true} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				lan := &lanInMemory{}
				lan.cut(map[string]int{"kept": 1})
				cfgs := []node.Config{expecting(c, 3, "n1", lan), expecting(c, 3, "n2", lan), expecting(c, 3, "n3", lan)}
				var kept *node.Node
				if !emptyIsOlder {
					kept = c.StartNode(discovering(c, "kept", lan))
					time.Sleep(time.Minute)
				}
				empty := c.StartAll(cfgs...)
				c.AwaitVoters(3, empty...)
				if emptyIsOlder {
					time.Sleep(time.Minute)
					kept = c.StartNode(discovering(c, "kept", lan))
					mustKeepAt(c, kept)
				}
				lan.cut(nil)
				for _, n := range rejoin(c, empty, cfgs...) {
					if n.ClusterID() != kept.ClusterID() {
						t.Errorf("%s is in another cluster", n.Name())
					}
				}
				expectServing(c, c.Running()...)
				if st, err := kept.Parts().ClusterStatus(c.Ctx); err != nil || st.Health != admin.HealthOK {
					t.Errorf("health: %q, %v", st.Problems, err)
				}
			})
		})
	}
}

// An older cluster stops nothing if it has another secret, or has lost its majority.
func TestOnlyAServingClusterWithTheSecretSupersedes(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		lan := &lanInMemory{}
		lan.cut(map[string]int{"restored": 1, "stranger": 2})
		stranger := discovering(c, "stranger", lan)
		stranger.Discover.Secret += "!"
		mustKeepAt(c, c.StartNode(stranger))
		lost := c.StartAll(expecting(c, 3, "n1", lan), expecting(c, 3, "n2", lan), expecting(c, 3, "n3", lan))
		c.AwaitVoters(3, lost...)
		mustKeepAt(c, lost[0])
		c.Kill(lost[1])
		c.Kill(lost[2])
		time.Sleep(time.Minute)
		restored := c.StartNode(discovering(c, "restored", lan))
		mustKeepAt(c, restored)
		lan.cut(nil)
		expectServing(c, restored)
	})
}

// image returns the data folder of a node n1 that has run once, and a function that gives a machine a copy of it.
func image(c *testcluster.Cluster) (install func(node.Config) node.Config) {
	c.Stop(c.Found("n1"))
	image := c.TempDir()
	c.Must(os.CopyFS(image, os.DirFS(c.Dir("n1"))))
	return func(cfg node.Config) node.Config {
		c.Must(os.CopyFS(cfg.Data, os.DirFS(image)))
		at := c.Net.Host(c.Host(cfg.Name))
		cfg.Name, cfg.Host = "", &system.Host{Listen: at.Listen, ListenPacket: at.ListenPacket}
		return cfg
	}
}

func TestMachinesFromAnImageBecomeOneCluster(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		install := image(c)
		machine := func(name string) node.Config { return install(listing(c, name, 3, "a", "b", "c")) }
		cfgs := []node.Config{machine("a"), machine("b"), machine("c")}
		nodes := c.StartAll(cfgs...)
		c.AwaitVoters(3, append(rejoin(c, nodes[1:], cfgs[1:]...), nodes[0])...)

		// The group grows later, and the new machine has the image too.
		late := machine("d")
		rejoin(c, c.StartAll(late), late)
		expectServing(c, c.Running()...)
		if count := len(nodes[0].Parts().Table.Nodes()); count != 4 {
			t.Errorf("the cluster has %d members", count)
		}
	})
}

func TestCopyWithoutASecretStops(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		install := image(c)
		n1 := c.StartNode(c.Config("n1"))
		n2 := c.Join("n2", n1)
		awaitSuperseded(c, c.StartNode(install(c.Joining("copy", n2))))
		expectServing(c, n1, n2)
	})
}
