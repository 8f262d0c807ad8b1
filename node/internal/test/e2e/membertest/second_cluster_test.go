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
		if ready := n.Parts().Ready(); ready.Ready || !strings.Contains(strings.Join(ready.Reasons, ""), "superseded") {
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
		if err := c.AwaitEnd(n); !errors.Is(err, cluster.ErrStartOver) {
			c.T.Fatalf("%s has ended with %v", n.Name(), err)
		}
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
			if _, err := c.Open(again); testcluster.IsError(err, "no cluster was bootstrapped, because cluster "+n2.ClusterID()) != nil {
				t.Fatalf("after %v: %v", pause, err)
			}
		}
		c.AwaitVoters(3, c.Join("n1", n2, real), n2, n3)
	})
}

func clientID(id string) wire.ClientID { return wire.ClientID{ID: id} }

// The client of a cluster that gives way has seen higher epochs than the other cluster has.
func TestClientFollowsItsNode(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		m := newMeeting(c, 0)
		m.start(&m.a, "a1")
		m.store(&m.a)
		m.b.cfgs = []node.Config{m.config("b1")}
		m.b.cfgs[0].EpochsAbove = wire.MakeEpoch(3, 1<<40)
		m.b.nodes = c.StartAll(m.b.cfgs...)
		cfg, ann := testcluster.DialConfig("ann", m.b.nodes[0], m.a.nodes[0])
		c.Must(c.TryDial(cfg, ann))
		before := c.Route(m.b.nodes[0], "ann").Epoch

		c.Net.Paths.Heal()
		m.expectOne(&m.a, &m.b)
		c.Until("the client to be back", func() error {
			r, err := c.TryRoute(m.a.nodes[0], "ann")
			if err == nil && r.Epoch <= before {
				t.Fatalf("its epoch was %v, and is %v", before, r.Epoch)
			}
			return err
		})
		mustKeepAt(c, m.a.nodes[0])
	})
}

// A message arrives at the old folder of a moved node at any moment while that gives way.
func TestChangeWhileGivingWay(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	for _, after := range []time.Duration{0, 200 * time.Millisecond} {
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				m := newMeeting(c, 0)
				secondClusters["a moved node"](m)
				m.store(&m.b)
				old := m.a.nodes[0]
				c.Net.Paths.Heal()
				for old.Parts().Table.Offer().ID == 0 {
					time.Sleep(time.Millisecond)
				}
				time.Sleep(after)
				if keepAt(c, old) == nil {
					t.Error("the cluster has stored a message after its offer")
				}
				if _, err := c.API(old).Ban(c.Ctx, clientID("mallory"), 0, ""); err == nil {
					t.Error("the cluster has stored a ban after its offer")
				}
				m.expectOne(&m.b, &m.a)
			})
		})
	}
}

func TestOfferThatNobodyAcceptsEnds(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		m := newMeeting(c, 0)
		m.start(&m.a, "a1")
		m.start(&m.b, "b1")
		m.store(&m.a)
		c.Net.Paths.Heal()
		for m.b.nodes[0].Parts().Table.Offer().ID == 0 {
			time.Sleep(time.Millisecond)
		}
		c.Net.Paths.CutBetween(c.Host("a1"), c.Host("b1"))
		m.store(&m.b)
		c.Net.Paths.Heal()
		m.expectBothServe()
	})
}

func TestOperatorGivesAClusterUp(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		m := newMeeting(c, 0)
		secondClusters["split DNS"](m)
		m.ban(&m.a)
		m.store(&m.b)
		api := c.API(m.b.nodes[0])
		if _, err := api.GiveUpCluster(c.Ctx, admin.GiveUpOffer{}); testcluster.IsError(err, "nothing was changed") != nil {
			t.Errorf("without another cluster: %v", err)
		}
		c.Net.Paths.Heal()
		m.expectBothServe()
		c.AwaitProblem(m.a.nodes[0], "keys, bans, blocks or settings of its own. The other has 2 node(s), 0 client(s) and stored messages")

		joined := make(chan *node.Node, 1)
		go func() { joined <- c.StartNode(m.config("a2")) }()
		time.Sleep(10 * time.Second)
		if len(joined) > 0 {
			t.Error("a new node has chosen a cluster")
		}

		if choice, err := api.GiveUpCluster(c.Ctx, admin.GiveUpOffer{}); err != nil || len(choice.Missed) > 0 {
			t.Fatalf("giving up: %+v, %v", choice, err)
		}
		m.expectOne(&m.a, &m.b)
		if n := <-joined; n.ClusterID() != m.a.nodes[0].ClusterID() {
			t.Error("the new node is in another cluster")
		}
		if kept, _ := filepath.Glob(filepath.Join(c.Dir("b1"), "history.superseded-*")); len(kept) != 1 {
			t.Errorf("of the former store, the folder has %q", kept)
		}
	})
}

// stopAsRelease9 restarts a node with the file by which release 0.9.0 stopped a cluster.
func stopAsRelease9(c *testcluster.Cluster, n *node.Node, cfg node.Config) *node.Node {
	c.Stop(n)
	record := fmt.Sprintf(`{"node":%q,"by":{"cluster":"7","name":"o1","mesh":"10.0.0.1:7900"}}`, n.ID())
	c.Must(os.WriteFile(filepath.Join(cfg.Data, string(datadir.Superseded)), []byte(record), 0o600))
	n, err := c.Open(cfg)
	c.Must(err)
	awaitSuperseded(c, n)
	return n
}

func TestOperatorDecidesForAStoppedCluster(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	for name, keep := range map[string]bool{"keep": true, "give up": false} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				m := newMeeting(c, 0)
				m.start(&m.a, "a1")
				m.start(&m.b, "b1")
				m.store(&m.b)
				m.b.nodes[0] = stopAsRelease9(c, m.b.nodes[0], m.b.cfgs[0])
				c.Net.Paths.Heal()
				c.AwaitProblem(m.a.nodes[0], "The other does not serve")
				expectServing(c, m.a.nodes...)
				if err := keepAt(c, m.b.nodes[0]); testcluster.IsError(err, "superseded", "give-up") != nil {
					t.Errorf("the stopped cluster stores: %v", err)
				}
				c.Backup(m.b.nodes[0])

				if api := c.API(m.b.nodes[0]); keep {
					_, err := api.ResumeCluster(c.Ctx)
					c.Must(err)
					m.b.nodes = rejoin(c, m.b.nodes, m.b.cfgs...)
					m.expectOne(&m.b, &m.a)
				} else {
					_, err := api.GiveUpCluster(c.Ctx, admin.GiveUpOffer{})
					c.Must(err)
					m.expectOne(&m.a, &m.b)
				}
			})
		})
	}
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
		cfg, place := listing(c, "n1", 1, "n1"), &countedPlace{}
		cfg.Backups = node.Backups{To: place, Every: time.Minute}
		n := c.StartNode(cfg)
		mustKeepAt(c, n)
		time.Sleep(10 * time.Second)

		stopAsRelease9(c, n, cfg)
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
					mustKeepAt(c, kept)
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

// An empty cluster does not give way to one that has another secret, or has lost its majority.
func TestOnlyAServingClusterWithTheSecretSupersedes(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		lan := &lanInMemory{}
		lan.cut(map[string]int{"empty": 1, "stranger": 2})
		stranger := discovering(c, "stranger", lan)
		stranger.Discover.Secret += "!"
		mustKeepAt(c, c.StartNode(stranger))
		lost := c.StartAll(expecting(c, 3, "n1", lan), expecting(c, 3, "n2", lan), expecting(c, 3, "n3", lan))
		c.AwaitVoters(3, lost...)
		mustKeepAt(c, lost[0])
		c.Kill(lost[1])
		c.Kill(lost[2])
		time.Sleep(time.Minute)
		empty := c.StartNode(discovering(c, "empty", lan))
		lan.cut(nil)
		expectServing(c, empty)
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
		c.Dial("ann", nodes[0]) // none has anything to lose, so the client decides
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
