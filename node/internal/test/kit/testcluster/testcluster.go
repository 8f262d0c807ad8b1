// Package testcluster runs clusters in the process of a test: in virtual time on a network in memory, or on
// loopback sockets. The disks are real. node/internal/test/faults runs them as processes.
package testcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/wait"
)

// Cluster is a group of nodes, which run until the test ends. Several goroutines may call its methods,
// except Start.
type Cluster struct {
	T   testing.TB
	Ctx context.Context // ends if the test hangs
	Net *simnet.Net     // nil on sockets

	Nodes []*node.Node  // those of Start
	Admin *admin.Client // of the first of them, with its admin token

	// Set these before the first node opens.
	Timings node.Timings
	OnLog   func(line string)              // gets each line of each node's log
	Logger  func(name string) *slog.Logger // replaces OnLog

	root string // of all folders

	mu    sync.Mutex
	dirs  map[string]string // by name, kept over restarts
	hosts []string          // names, by their number in Net
	up    []*node.Node
}

// Fast has timings that keep leaders and leases on a busy machine. A lease ends after five seconds.
var Fast = node.Timings{
	Heartbeat: 500 * time.Millisecond, Election: 500 * time.Millisecond, Lease: 5 * time.Second,
	Margin: 100 * time.Millisecond, Renew: 250 * time.Millisecond, Quiet: 5 * time.Second,
}

// patient has a lease that outlasts the stalls of a busy machine.
var patient = node.Timings{Lease: 20 * time.Second, Quiet: time.Minute}

// New returns a cluster on sockets, with Fast timings and no nodes yet.
func New(t testing.TB) *Cluster { return newIn(t, t.TempDir()) }

func newIn(t testing.TB, root string) *Cluster {
	ctx, cancel := context.WithTimeout(context.Background(), 2*wait.Patience)
	c := &Cluster{T: t, Ctx: ctx, Timings: Fast, root: root, dirs: map[string]string{}}
	t.Cleanup(cancel)
	t.Cleanup(c.StopAll)
	return c
}

// Start is Cluster.Start on sockets, with a lease that outlasts the stalls of a busy machine.
func Start(t testing.TB, size int, changes ...func(*node.Config)) *Cluster {
	t.Helper()
	c := New(t)
	c.Timings = patient
	for _, n := range c.Start(size, changes...) {
		t.Cleanup(func() { c.Stop(n) }) // the founder last, so that the others can report their end
	}
	return c
}

// joinsAtOnce is the size of a wave of new nodes. A member admits only a few joins at a time, and the
// others pause before they try again.
const joinsAtOnce = 8

// Start starts the nodes n1, n2 and so on, and returns when all are ready and agree on the voters. Each has
// the settings of Config, after the changes that are not nil. n1 founds the cluster.
func (c *Cluster) Start(size int, changes ...func(*node.Config)) []*node.Node {
	c.T.Helper()
	first, candidates := c.Found("n1", changes...), 1
	var others []node.Config
	for i := 2; i <= size; i++ {
		cfg := changed(c.Joining(fmt.Sprint("n", i), first), changes)
		if !cfg.NonVoter {
			candidates++
		}
		others = append(others, cfg)
	}
	c.Nodes = []*node.Node{first}
	for wave := range slices.Chunk(others, joinsAtOnce) {
		c.Nodes = append(c.Nodes, c.StartAll(wave...)...)
	}
	if voters := min(candidates, int(first.Parts().Table.Settings().Voters)); voters >= 3 {
		c.AwaitVoters((voters-1)|1, c.Nodes...) // an odd number
	}
	if c.Net != nil {
		c.awaitLinks(c.Nodes)
	}
	if first.Addrs().Admin != "" {
		c.Admin = c.API(first)
	}
	return c.Nodes
}

// Three is Start for three nodes.
func (c *Cluster) Three(changes ...func(*node.Config)) (n1, n2, n3 *node.Node) {
	c.T.Helper()
	nodes := c.Start(3, changes...)
	return nodes[0], nodes[1], nodes[2]
}

func changed(cfg node.Config, changes []func(*node.Config)) node.Config {
	for _, change := range changes {
		if change != nil {
			change(&cfg)
		}
	}
	return cfg
}

// Must ends the test if there is an error.
func (c *Cluster) Must(errs ...error) {
	c.T.Helper()
	if err := errors.Join(errs...); err != nil {
		c.T.Fatal(err)
	}
}

// Until polls cond until cond returns nil. The error of cond says what is missing.
func (c *Cluster) Until(what string, cond func() error) {
	c.T.Helper()
	wait.For(c.T, what, cond)
}

// AwaitRedundancy returns once any one node may stop. That also takes complete copies of the store.
func (c *Cluster) AwaitRedundancy(t testing.TB) {
	t.Helper()
	wait.For(t, "a node that may fail", func() error {
		st, err := c.Admin.ClusterStatus(t.Context())
		if err == nil && st.MayFail == 0 {
			return fmt.Errorf("%d voters: %q", st.Voters, st.Problems)
		}
		return err
	})
}

// Config describes a node n1 that founds a cluster in development mode, in a new folder and on free
// ports. Its lease outlasts the stalls of a busy machine.
func Config(t testing.TB) node.Config {
	cfg := config("n1", t.TempDir(), patient)
	cfg.Bootstrap = true
	return cfg
}

func config(name, data string, timings node.Timings) node.Config {
	free := node.Bind{Bind: "127.0.0.1:0"}
	return node.Config{
		Name: name, Data: data, Dev: true, MinFreeDisk: 1, Timings: timings,
		Mesh: free, ClientTCP: free, ClientWS: free, Admin: free,
	}
}

// KeepLease is for tests whose clients do not reconnect. Such a client would lose its session with
// a lease, and by its silence on a busy machine.
func KeepLease(cfg *node.Config) {
	cfg.Timings.Lease, cfg.Timings.Quiet, cfg.Idle = time.Minute, time.Minute, 2*wait.Patience
}

// WithMQTT makes a node listen for MQTT clients.
func WithMQTT(cfg *node.Config) { cfg.MQTT.Bind = "127.0.0.1:0" }

// StartNode returns when the node is ready. It runs until Stop, or until the test ends.
func StartNode(t testing.TB, cfg node.Config) *node.Node {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	n, err := node.Start(ctx, cfg, nil)
	if err != nil {
		t.Fatalf("starting %s: %v", cfg.Name, err)
	}
	t.Cleanup(func() { Stop(t, n) })
	return n
}

// Stop closes a node. It may be called again.
func Stop(t testing.TB, n *node.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	if err := n.Close(ctx); err != nil {
		t.Errorf("closing %s: %v", n.Name(), err)
	}
}

// ForBenchmark has three nodes in this process, over real sockets and real disks, with the default
// timings.
func ForBenchmark(b *testing.B, change ...func(*node.Config)) (c *Cluster, nodes []*node.Node) {
	b.Helper()
	c = New(b)
	c.Timings = node.Timings{}
	nodes = c.Start(3, change...)
	c.Leader(nodes...)
	for _, n := range nodes {
		c.Until(n.Name()+" holds a lease", func() error {
			if !n.Parts().Lease.Holds(clock.Now()) {
				return errors.New("it does not")
			}
			return nil
		})
	}
	return c, nodes
}
