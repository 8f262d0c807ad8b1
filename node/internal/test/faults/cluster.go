package faults

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node/admin"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

// Timings sets the timings of leases and of Raft; see node.Timings.
type Timings struct {
	Heartbeat, Election, Lease, Margin, Renew, Quiet, Idle time.Duration
}

// FastTimings show failures within seconds, with some margin for slow machines.
func FastTimings() Timings {
	return Timings{
		Heartbeat: 200 * time.Millisecond, Election: 200 * time.Millisecond, Lease: 2 * time.Second, Margin: 150 * time.Millisecond,
		Renew: 200 * time.Millisecond, Quiet: 4 * time.Second, Idle: 2 * time.Second,
	}
}

// CalmTimings are close to the defaults of a node. Tests of planned operations use them, because
// clients must not notice such operations. FastTimings would not do: on a busy machine,
// leadership could change at any time.
func CalmTimings() Timings {
	return Timings{
		Heartbeat: 500 * time.Millisecond, Election: 500 * time.Millisecond, Lease: 4 * time.Second, Margin: 250 * time.Millisecond,
		Renew: 300 * time.Millisecond, Quiet: 8 * time.Second, Idle: 2 * time.Second,
	}
}

// PatientTimings keep leader, leases and sessions on a machine that is much too busy.
func PatientTimings() Timings {
	return Timings{
		Heartbeat: 3 * time.Second, Election: 3 * time.Second, Lease: 20 * time.Second, Margin: 250 * time.Millisecond,
		Renew: time.Second, Quiet: 30 * time.Second, Idle: 20 * time.Second,
	}
}

// DefaultTimings are the timings of a node without timing flags.
func DefaultTimings() Timings {
	return Timings{
		Heartbeat: 500 * time.Millisecond, Election: 500 * time.Millisecond, Lease: 4 * time.Second, Margin: 250 * time.Millisecond,
		Renew: 500 * time.Millisecond, Quiet: 10 * time.Second, Idle: 30 * time.Second,
	}
}

// Options configures a cluster. A zero value selects the default.
type Options struct {
	Nodes   int      // default 3
	Timings Timings  // default FastTimings()
	Seed    uint64   // seed of all random choices; default: IMROUTE_SEED, else random. The log shows the seed
	Args    []string // more flags of "imctl node start", for every node; "--dev=false" makes it require tokens

	Spare      int      // number of extra nodes that are prepared but neither run nor join yet
	DiskBytes  int64    // size of each node's in-memory data file system; see NeedsDisks. 0: none
	Namespaces bool     // one network namespace per node; Cluster.Spaces replaces Net; see NeedsNamespaces
	Env        []string // extra variables for every node, as "name=value"
	Binary     string   // imctl to run; default Binary(t)
	BySecret   bool     // the nodes find each other by a secret; see LoadOptions.Programs
	MQTT       bool     // the nodes listen for MQTT
	Zones      bool     // the nodes are in the zones a, b and c, in turn

	prepare func(*Cluster, testing.TB) // starts what the nodes need beside them; may be nil
}

// Cluster is a group of running nodes. Only the test's own goroutine may call its methods,
// unless a method says otherwise.
type Cluster struct {
	Nodes   []*Node
	Net     *Network // nil with Options.Namespaces
	Spaces  *Spaces  // nil without Options.Namespaces
	Timings Timings
	Seed    uint64

	dir     string
	args    []string
	env     []string
	history *History
	dial    func(ctx context.Context, network, addr string) (net.Conn, error) // dials for clients; nil: a net.Dialer

	backEnd *backEnd     // nil: none receives events
	db      *database    // nil: the nodes store messages themselves
	outages []*outage    // of db
	changes atomic.Int64 // of the store that the readers do not see, at most
}

var keepIn = flag.String("keep", "", "keep the logs, journals and data of failed clusters in this `folder`, given by its absolute path")

// startWait limits the time for a cluster or a node to start.
const startWait = 3 * time.Minute

// Start starts a cluster and waits until every node accepts clients and votes. The cluster stops
// at the end of the test. If the test failed, the output includes the last lines of every node's
// log.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	binary := o.Binary
	if binary == "" {
		binary = Binary(t)
	}
	if o.Nodes == 0 {
		o.Nodes = 3
	}
	if o.Timings == (Timings{}) {
		o.Timings = FastTimings()
	}
	if o.Seed == 0 {
		o.Seed = seed.Of(t)
	}
	t.Logf("seed %d (IMROUTE_SEED=%d runs it again)", o.Seed, o.Seed)
	dir, err := os.MkdirTemp(*keepIn, "imroute-cluster-")
	if err != nil {
		t.Fatal(err)
	}
	c := &Cluster{Timings: o.Timings, Seed: o.Seed, dir: dir, args: slices.Clone(o.Args), env: o.Env, history: newHistory()}
	t.Cleanup(func() { c.end(t) })

	var inner []netip.AddrPort
	for i := range o.Nodes + o.Spare {
		n := &Node{
			Name: "n" + strconv.Itoa(i+1), Index: i, c: c, binary: binary, data: filepath.Join(dir, "n"+strconv.Itoa(i+1)),
			mesh: ports.Free(t), ClientTCP: ports.Free(t), ClientWS: ports.Free(t), AdminAddr: ports.Free(t),
		}
		if o.MQTT {
			n.MQTT = ports.Free(t)
		}
		if o.Zones {
			n.args = []string{"--zone", zoneOf(n)}
		}
		n.dialAdmin(t, "")
		c.Nodes = append(c.Nodes, n)
		inner = append(inner, netip.MustParseAddrPort(n.mesh))
		if o.DiskBytes > 0 {
			if n.disk, err = mountDisk(n.data, o.DiskBytes); err != nil {
				t.Fatal(err)
			}
		}
	}
	if o.Namespaces {
		c.Spaces, err = newSpaces(c.Nodes)
	} else {
		c.Net, err = newNetwork(inner, o.Seed)
	}
	if err != nil {
		t.Fatal(err)
	}
	if o.prepare != nil {
		o.prepare(c, t)
	}
	if nodes := c.Nodes[:o.Nodes]; o.BySecret {
		startAll(t, nodes, append(c.bySecret(t), "--bootstrap-expect", fmt.Sprint(len(nodes)))...) // spare nodes are listed too
	} else {
		startAll(t, nodes[:1], "--bootstrap")
		if len(nodes) > 1 {
			startAll(t, nodes[1:], "--join", nodes[0].Mesh(), "--token", c.Token(t, nodes[0]))
		}
	}
	c.AwaitVoters(t, (min(o.Nodes, 5)-1)|1)
	return c
}

// startAll starts nodes at the same moment, and waits until all are ready.
func startAll(t testing.TB, nodes []*Node, args ...string) {
	t.Helper()
	for _, n := range nodes {
		n.begin(t, args...)
	}
	for _, n := range nodes {
		n.AwaitReady(t)
	}
}

// Token creates a join token for many nodes on the given node.
func (c *Cluster) Token(t testing.TB, at *Node) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), startWait)
	defer cancel()
	token, err := at.admin.CreateToken(ctx, admin.JoinTokenRequest{Uses: 100})
	if err != nil {
		t.Fatal("join token:", err)
	}
	return token.Token
}

// AwaitVoters waits for the given number of voters among the current members. Raft's
// configuration follows the table with a short delay, so a removed member may still vote for a
// moment.
func (c *Cluster) AwaitVoters(t testing.TB, voters int) {
	t.Helper()
	at := c.running(t)
	c.Await(t, fmt.Sprintf("%d voters", voters), startWait, func(ctx context.Context) error { return child.HasVoters(ctx, at.admin, voters) })
}

// running returns any running node.
func (c *Cluster) running(t testing.TB) *Node {
	t.Helper()
	for _, n := range c.Nodes {
		if n.Running() && !n.paused {
			return n
		}
	}
	t.Fatal("no node runs")
	return nil
}

// Await calls f until f returns nil, and fails the test after timeout. The context of f limits
// one call.
func (c *Cluster) Await(t testing.TB, what string, timeout time.Duration, f func(ctx context.Context) error) {
	t.Helper()
	if err := awaitErr(timeout, f); err != nil {
		t.Fatalf("waited %v for %s: %v", timeout, what, err)
	}
}

func awaitErr(timeout time.Duration, f func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var why error
	err := wait.Within(timeout, func() error {
		look, stop := context.WithTimeout(ctx, 5*time.Second)
		defer stop()
		err := f(look)
		if why == nil || ctx.Err() == nil { // the last try may only report the deadline
			why = err
		}
		return err
	})
	if err != nil {
		return why
	}
	return nil
}

// Wait sleeps for the length of a fault. Use Await to wait for a condition.
func (c *Cluster) Wait(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	<-timer.C
}

// Leader waits until a running node is the leader, and returns this node.
func (c *Cluster) Leader(t testing.TB) *Node {
	t.Helper()
	var leader *Node
	c.Await(t, "a leader", startWait, func(ctx context.Context) error {
		for _, n := range c.Nodes {
			if !n.Running() || n.paused {
				continue
			}
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			d, err := n.admin.Node(ctx, n.Name)
			cancel()
			if err == nil && d.Detail != nil && d.Detail.RaftState == admin.RoleLeader {
				leader = n
				return nil
			}
		}
		return errors.New("no node reports that it is the leader")
	})
	return leader
}

// Follower waits for a leader and returns the follower with the most clients.
func (c *Cluster) Follower(t testing.TB) *Node {
	t.Helper()
	leader := c.Leader(t)
	have := c.history.clients()
	var most *Node
	for _, n := range c.Nodes {
		if n != leader && n.Running() && (most == nil || have[n.Name] > have[most.Name]) {
			most = n
		}
	}
	if most == nil {
		t.Fatal("there is no follower")
	}
	return most
}

// AwaitSpread waits until every running node serves clients of the workload. A fault of a node
// without clients would prove little.
func (c *Cluster) AwaitSpread(t testing.TB) {
	t.Helper()
	c.Await(t, "clients at every node", startWait, func(context.Context) error {
		have := c.history.clients()
		for _, n := range c.Nodes {
			if n.Running() && have[n.Name] == 0 {
				return fmt.Errorf("%s has no clients", n.Name)
			}
		}
		return nil
	})
}

// Others returns all nodes except n and the nodes that never joined.
func (c *Cluster) Others(n *Node) []*Node {
	var out []*Node
	for _, o := range c.Nodes {
		if o != n && (o.run != nil || o.inProcess != nil) {
			out = append(out, o)
		}
	}
	return out
}

// AwaitAgreement waits until the running nodes are the only members and all have the same table.
func (c *Cluster) AwaitAgreement(t testing.TB, timeout time.Duration) {
	t.Helper()
	c.Await(t, "the same table everywhere", timeout, func(ctx context.Context) error { return c.agreement(ctx, t) })
}

func (c *Cluster) agreement(ctx context.Context, t testing.TB) error {
	t.Helper()
	at, members := c.running(t), 0
	for _, n := range c.Nodes {
		if n.Running() {
			members++
		}
	}
	r, err := at.admin.VerifyTables(ctx)
	if err == nil && (!r.Agree || len(r.Nodes) != members) {
		err = fmt.Errorf("tables: %+v", r)
	}
	return err
}

// evidence collects the history and the journals of the run so far.
func (c *Cluster) evidence() (Evidence, error) {
	e := Evidence{History: c.history.snapshot(), Timings: c.Timings, Journals: map[string][]JournalLine{}}
	for _, n := range c.Nodes {
		for _, who := range n.identities() {
			lines, err := readJournal(n.c.journal(who))
			if err != nil {
				return e, err
			}
			e.Journals[who] = lines
		}
	}
	return e, nil
}

// keep writes the history next to the journals if the test keeps its files.
func (c *Cluster) keep(t testing.TB, e *Evidence) {
	if *keepIn == "" {
		return
	}
	b, err := json.Marshal(e.History)
	if err == nil {
		err = os.WriteFile(filepath.Join(c.dir, "history.json"), b, 0o600)
	}
	if err != nil {
		t.Log("keeping the history:", err)
	}
}

// end stops all processes and reports the errors of the nodes.
func (c *Cluster) end(t testing.TB) {
	for _, n := range c.Nodes {
		n.finish()
		n.admin.Close()
		if why := n.complaints(); why != "" {
			t.Errorf("node %s: %s", n.Name, why)
		}
	}
	if c.Net != nil {
		c.Net.close()
	}
	if c.Spaces != nil {
		if err := c.Spaces.close(); err != nil {
			t.Errorf("cleaning up: %v", err)
		}
	}
	for _, n := range c.Nodes {
		if err := n.disk.close(); err != nil {
			t.Errorf("cleaning up: %v", err)
		}
	}
	if t.Failed() {
		for _, n := range c.Nodes {
			t.Logf("--- log of %s, its end ---\n%s", n.Name, strings.Join(n.logTail(60), "\n"))
		}
		if *keepIn != "" {
			t.Logf("logs, journals and data are kept in %s", c.dir)
			return
		}
	}
	if err := os.RemoveAll(c.dir); err != nil {
		t.Logf("removing %s: %v", c.dir, err)
	}
}
