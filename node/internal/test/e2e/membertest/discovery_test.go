package membertest

import (
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh"
	"imroute/node"
	"imroute/node/internal/cluster"
	"imroute/node/internal/cluster/discover"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
)

// lanInMemory carries announcements between the nodes of a test. It can be cut into parts that do
// not hear each other.
type lanInMemory struct {
	mu    sync.Mutex
	conns map[*lanConn]bool
	parts map[string]int // by the node's name
}

type lanConn struct {
	l      *lanInMemory
	node   string
	in     chan []byte
	closed chan struct{}
	once   sync.Once
}

func (l *lanInMemory) open(node string) func(discover.LANConfig) (discover.Conn, error) {
	return func(discover.LANConfig) (discover.Conn, error) {
		c := &lanConn{l: l, node: node, in: make(chan []byte, 256), closed: make(chan struct{})}
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.conns == nil {
			l.conns = map[*lanConn]bool{}
		}
		l.conns[c] = true
		return c, nil
	}
}

func (l *lanInMemory) cut(parts map[string]int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.parts = parts
}

func (c *lanConn) Send(b []byte) error {
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	if !c.l.conns[c] {
		return net.ErrClosed
	}
	for to := range c.l.conns {
		if c.l.parts[to.node] != c.l.parts[c.node] {
			continue
		}
		select {
		case to.in <- append([]byte(nil), b...):
		default: // a full socket buffer drops the packet, too
		}
	}
	return nil
}

func (c *lanConn) Receive(buf []byte) (int, string, error) {
	select {
	case b := <-c.in:
		return copy(buf, b), "192.0.2.1", nil
	case <-c.closed:
		return 0, "", net.ErrClosed
	}
}

func (c *lanConn) Heard(string, bool) {}

func (c *lanConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	delete(c.l.conns, c)
	return nil
}

func discovering(c *testcluster.Cluster, name string, lan *lanInMemory) node.Config {
	cfg := c.Config(name)
	cfg.Discover = node.Discover{
		Mode: cluster.DiscoverLAN, Cluster: "office", Secret: "correct horse battery", Wait: 500 * time.Millisecond, Listen: lan.open(name),
	}
	return cfg
}

// expecting is like discovering, but the node founds no cluster before that many nodes are there.
func expecting(c *testcluster.Cluster, nodes int, name string, lan *lanInMemory) node.Config {
	cfg := discovering(c, name, lan)
	cfg.Discover.Expect = nodes
	return cfg
}

// TestS2Discovery starts nodes at the same moment: they found one cluster. Later nodes join the
// cluster. After a restart, a member finds the cluster without any flags.
func TestS2Discovery(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		lan := &lanInMemory{}
		nodes := c.StartAll(expecting(c, 3, "n1", lan), expecting(c, 3, "n2", lan), expecting(c, 3, "n3", lan))
		for _, n := range nodes[1:] {
			if n.ClusterID() != nodes[0].ClusterID() {
				t.Fatalf("%s is in cluster %s, n1 in %s", n.Name(), n.ClusterID(), nodes[0].ClusterID())
			}
		}
		c.AwaitVoters(3, nodes...)

		// All nodes stop in turn. The ones that restart announce themselves again without a flag.
		for _, n := range nodes {
			c.Stop(n)
		}
		var again []node.Config
		for _, n := range nodes {
			cfg := c.Config(n.Name())
			cfg.Discover.Listen = lan.open(n.Name())
			again = append(again, cfg)
		}
		nodes = c.StartAll(again...)
		late := expecting(c, 2, "late", lan)
		late.Name = "" // it gets one
		n := c.StartAll(late)[0]
		if n.ClusterID() != nodes[0].ClusterID() || n.Name() == "" {
			t.Fatalf("%q is in cluster %s", n.Name(), n.ClusterID())
		}

		// Each node is refused for the reason given.
		for name, try := range map[string]struct {
			change func(*node.Config)
			want   string
		}{
			"secret": {func(cfg *node.Config) { cfg.Discover.Secret += "!" }, "another secret: check --secret"},
			"mode":   {func(cfg *node.Config) { cfg.Dev = false }, "in development mode: start this node with --dev"},
			"name":   {func(cfg *node.Config) { cfg.Name = "n2" }, "n2"},
			"silent": {func(cfg *node.Config) { cfg.Discover.Secret = "" }, "--cluster and --secret belong together"},
		} {
			cfg := expecting(c, 2, "x"+name, lan)
			try.change(&cfg)
			if _, err := c.Open(cfg); err == nil || !strings.Contains(err.Error(), try.want) {
				t.Errorf("%s: %v, want %q", name, err, try.want)
			}
		}

		// A member that must not announce itself admits nobody by the secret.
		c.Stop(n)
		quiet := c.Config("late")
		quiet.Name = ""
		quiet.Discover = node.Discover{Mode: cluster.DiscoverOff, Listen: func(discover.LANConfig) (discover.Conn, error) { panic("it listens") }}
		n = c.StartNode(quiet)
		key, err := discover.NewKey("office", "correct horse battery")
		if err != nil {
			t.Fatal(err)
		}
		id, secret := key.Token()
		// without a name, the member refuses the request in any case
		ask := &mesh.JoinRequest{TokenID: id, Secret: secret, Features: raftfsm.MaxFeatureLevel, Flags: []byte("{}")}
		if _, err := n.Parts().Member.AdmitJoiner(c.Ctx, ask, &net.UDPAddr{}); testcluster.IsError(err, "does not know this token") != nil {
			t.Errorf("a silent member got the secret's token: %v", err)
		}
		if _, err := nodes[0].Parts().Member.AdmitJoiner(c.Ctx, ask, &net.UDPAddr{}); testcluster.IsError(err, "node name") != nil {
			t.Errorf("a member that announces itself: %v", err)
		}
	})
}

// TestJoinTriesAgain starts a node before the member that it joins: the node waits. A node that is
// refused does not try again.
func TestJoinTriesAgain(t *testing.T) {
	tier.Long(t, "waits in real time")
	c := testcluster.Parallel(t)
	n1 := c.Found("n1")
	token, at := c.Token(n1), n1.Addrs()
	c.Stop(n1)

	cfg := c.Config("n2")
	cfg.Join, cfg.Token, cfg.JoinWait = []string{"127.0.0.1:1", "dns:localhost:" + portOf(t, at.Mesh)}, token, patience
	joined := make(chan error, 1)
	go func() {
		n2, err := c.Open(cfg)
		if err == nil {
			c.AwaitReady(n2)
		}
		joined <- err
	}()
	again := c.Config("n1")
	again.Mesh.Bind = at.Mesh
	n1 = c.StartNode(again)
	if err := <-joined; err != nil {
		t.Fatal(err)
	}

	token = c.Token(n1)
	wrong := c.Config("n3")
	wrong.Join, wrong.Token, wrong.JoinWait = []string{at.Mesh}, strings.TrimSpace(token), time.Hour
	wrong.Name = "n2"
	if _, err := c.Open(wrong); testcluster.IsError(err, "n2") != nil {
		t.Errorf("with a name that is taken: %v", err)
	}
	gone := c.Config("n4")
	gone.Join, gone.Token, gone.JoinWait = []string{"127.0.0.1:1"}, token, 100*time.Millisecond
	if _, err := c.Open(gone); !errors.Is(err, mesh.ErrUnreachable) {
		t.Errorf("without a reachable member: %v", err)
	}
}

func portOf(t *testing.T, addr string) string {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	return port
}
