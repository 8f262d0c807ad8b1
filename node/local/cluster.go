package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/node"
	"imroute/node/internal/api"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/system"
	"imroute/node/internal/cluster"
)

// ErrCrashed is the Err of a node after Cluster.Crash.
var ErrCrashed = errors.New("the test has crashed this node")

// timings are short, but let nodes and guests keep their leases on a busy machine and under the race detector.
var timings = node.Timings{
	Heartbeat: 250 * time.Millisecond, Election: 250 * time.Millisecond, Renew: 100 * time.Millisecond,
	Margin: 25 * time.Millisecond, Lease: 2500 * time.Millisecond, Quiet: 2500 * time.Millisecond,
}

// Cluster is three nodes on loopback. It survives the failure of any one, whose ids are free about 3 s later.
// Call its methods from the test's goroutine.
type Cluster struct {
	// Nodes are named n1, n2 and n3. Restart replaces one.
	Nodes []*node.Node

	t        TB
	machines []*machine // in the same order
	closing  sync.WaitGroup
}

// machine is what outlasts the crash of a node.
type machine struct {
	cfg    node.Config
	cutOff atomic.Bool
}

// StartCluster starts three nodes, and returns when all have a vote. Each change is applied to the configuration of
// each node. The nodes end with the test, and call no Handler.Finish then.
func StartCluster(t TB, changes ...func(*node.Config)) *Cluster {
	t.Helper()
	c := &Cluster{t: t, Nodes: make([]*node.Node, 3)}
	skip := new(system.Skip)
	for i := range c.Nodes {
		c.machines = append(c.machines, newMachine(fmt.Sprint("n", i+1), t.TempDir(), skip, changes))
	}
	t.Cleanup(c.stop)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := c.start(ctx); err != nil {
		t.Fatalf("starting a cluster for the test: %v", err)
	}
	return c
}

func newMachine(name, data string, skip *system.Skip, changes []func(*node.Config)) *machine {
	m := &machine{}
	m.cfg = node.Config{
		Name: name, Data: data, MinFreeDisk: 1, Mesh: node.Bind{Bind: "127.0.0.1:0"}, Timings: timings,
		Discover: node.Discover{Mode: node.DiscoverOff, Cluster: clusterName, Secret: secret},
		Host:     &system.Host{ListenPacket: m.listen, Skip: skip},
	}
	for _, change := range changes {
		change(&m.cfg)
	}
	return m
}

func (c *Cluster) start(ctx context.Context) (err error) {
	founder := c.machines[0].cfg
	founder.Bootstrap = true
	if c.Nodes[0], err = node.Start(ctx, founder, nil); err != nil {
		return err
	}
	token, err := c.Nodes[0].Parts().CreateToken(ctx, api.NewJoinToken{TTL: time.Hour, Uses: 2})
	if err != nil {
		return err
	}
	errs := make([]error, len(c.Nodes))
	var joining sync.WaitGroup
	for i := 1; i < len(c.Nodes); i++ {
		cfg := c.machines[i].cfg
		cfg.Join, cfg.Token = []string{c.Nodes[0].Addrs().Mesh}, token.Token
		joining.Go(func() { c.Nodes[i], errs[i] = node.Start(ctx, cfg, nil) })
	}
	joining.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return c.awaitVotes(ctx)
}

func (c *Cluster) awaitVotes(ctx context.Context) error {
	lacksVoters := func(n *node.Node) bool {
		voters, _ := n.Parts().Store.Voters() // none after an error
		return len(voters) < len(c.Nodes)
	}
	for slices.ContainsFunc(c.Nodes, lacksVoters) {
		if !clock.Sleep(ctx, 10*time.Millisecond) {
			return fmt.Errorf("not all nodes have a vote: %w", context.Cause(ctx))
		}
	}
	return nil
}

// CutOff drops all packets from and to a node. The node keeps running, and loses its ids when its lease expires.
func (c *Cluster) CutOff(n *node.Node) {
	c.t.Helper()
	c.machines[c.index(n)].cutOff.Store(true)
}

// Heal ends CutOff. The node's calls work again as soon as it has a new lease, for which Hold and Send wait.
func (c *Cluster) Heal(n *node.Node) {
	c.t.Helper()
	c.machines[c.index(n)].cutOff.Store(false)
}

// Crash stops a node as kill -9 would: nobody is notified, and no Handler.Finish is called. When Crash returns, the
// contexts of its ids have ended.
func (c *Cluster) Crash(n *node.Node) {
	c.t.Helper()
	c.CutOff(n)
	n.Parts().End(ErrCrashed)
	c.closing.Go(func() { c.close(n) }) // it waits in vain to report its end
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for n.Handlers().IDs > 0 {
		if !clock.Sleep(ctx, time.Millisecond) {
			c.t.Fatalf("the crashed node %s still holds ids", n.Name())
		}
	}
}

func (c *Cluster) close(n *node.Node) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := n.Close(ctx); err != nil {
		c.t.Errorf("closing the test's node %s: %v", n.Name(), err)
	}
}

// Restart closes a node unless it has crashed, and starts it again with its data folder and its address. It returns
// the new node when that can hold ids.
func (c *Cluster) Restart(n *node.Node) *node.Node {
	c.t.Helper()
	c.close(n)
	c.Heal(n)
	i := c.index(n)
	cfg := c.machines[i].cfg
	cfg.Mesh.Bind = n.Addrs().Mesh
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	again, err := node.Start(ctx, cfg, nil)
	if err != nil {
		c.t.Fatalf("restarting the test's node %s: %v", n.Name(), err)
	}
	c.Nodes[i] = again
	return again
}

func (c *Cluster) index(n *node.Node) int {
	c.t.Helper()
	i := slices.Index(c.Nodes, n)
	if i < 0 {
		c.t.Fatalf("%s is not among Cluster.Nodes: after Restart, use the node that it has returned", n.Name())
	}
	return i
}

func (c *Cluster) stop() {
	for _, n := range c.Nodes {
		if n != nil { // nil: its start has failed
			n.Parts().End(cluster.ErrLeft) // such a node needs no quorum to close
			c.closing.Go(func() { c.close(n) })
		}
	}
	c.closing.Wait()
}

func (m *machine) listen(bind string) (net.PacketConn, error) {
	conn, err := net.ListenPacket("udp", cmp.Or(bind, "127.0.0.1:0"))
	if err != nil {
		return nil, err
	}
	return &socket{conn, conn.(*net.UDPConn), &m.cutOff}, nil
}

// socket drops packets while its machine is cut off. It hides the other methods of a UDP socket, with which QUIC
// would read and write past it.
type socket struct {
	net.PacketConn
	buffers
	cutOff *atomic.Bool
}

type buffers interface {
	SetReadBuffer(bytes int) error
	SetWriteBuffer(bytes int) error
}

func (s *socket) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		if n, from, err := s.PacketConn.ReadFrom(b); err != nil || !s.cutOff.Load() {
			return n, from, err
		}
	}
}

func (s *socket) WriteTo(b []byte, to net.Addr) (int, error) {
	if s.cutOff.Load() {
		return len(b), nil
	}
	return s.PacketConn.WriteTo(b, to)
}
