package testcluster

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/api"
	"imroute/node/internal/cluster"
	"imroute/testdata/kit/wait"
)

// TempDir returns a new folder beside those of the nodes.
func (c *Cluster) TempDir() string {
	dir, err := os.MkdirTemp(c.root, "")
	c.Must(err)
	return dir
}

// Dir returns the data folder for a name.
func (c *Cluster) Dir(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dirs[name] == "" {
		c.dirs[name] = c.TempDir()
	}
	return c.dirs[name]
}

// ReplaceDir gives a name an empty data folder. The former one stays where it is.
func (c *Cluster) ReplaceDir(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.dirs, name)
}

// Config describes a node in development mode, on free ports and in the folder of its name. So it also
// restarts a node.
func (c *Cluster) Config(name string) node.Config { return config(name, c.Dir(name), c.Timings) }

// Joining is Config for a new member.
func (c *Cluster) Joining(name string, at *node.Node) node.Config {
	c.T.Helper()
	cfg := c.Config(name)
	cfg.Join, cfg.Token = []string{at.Addrs().Mesh}, c.Token(at)
	return cfg
}

// Token returns a token with which one node can join.
func (c *Cluster) Token(at *node.Node) string {
	c.T.Helper()
	token, err := at.Parts().CreateToken(c.Ctx, api.NewJoinToken{TTL: time.Hour, Uses: 1})
	c.Must(err)
	return token.Token
}

type lineWriter func(string)

func (w lineWriter) Write(line []byte) (int, error) {
	w(string(line))
	return len(line), nil
}

// Log returns the logger of a node or a guest, or nil. IMROUTE_TEST_LOG=1 shows the logs.
func (c *Cluster) Log(name string) *slog.Logger {
	switch {
	case c.Logger != nil:
		return c.Logger(name)
	case c.OnLog != nil:
		return slog.New(slog.NewTextHandler(lineWriter(c.OnLog), nil))
	case os.Getenv("IMROUTE_TEST_LOG") != "":
		return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", name)
	}
	return nil
}

// Open starts a node without waiting for it to be ready.
func (c *Cluster) Open(cfg node.Config) (*node.Node, error) {
	n, err := node.New(c.Attach(cfg), c.Log(cfg.Name))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	if err := n.Open(ctx); err != nil {
		return nil, err
	}
	c.Add(n)
	return n, nil
}

// Add takes over a node that the test has started itself.
func (c *Cluster) Add(n *node.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.up = append(c.up, n)
}

// StartAll starts nodes at the same moment and waits until all are ready.
func (c *Cluster) StartAll(cfgs ...node.Config) []*node.Node {
	c.T.Helper()
	nodes, errs := make([]*node.Node, len(cfgs)), make([]error, len(cfgs))
	var wg sync.WaitGroup
	for i, cfg := range cfgs {
		wg.Go(func() { nodes[i], errs[i] = c.openWhenFree(cfg) })
	}
	wg.Wait()
	c.Must(errs...)
	for _, n := range nodes {
		c.AwaitReady(n)
	}
	return nodes
}

// openWhenFree waits for the addresses of a restart. While another test starts a process, that has a copy of
// the former sockets.
func (c *Cluster) openWhenFree(cfg node.Config) (n *node.Node, err error) {
	_ = wait.Within(wait.Patience, func() error { // err has the result
		if n, err = c.Open(cfg); errors.Is(err, syscall.EADDRINUSE) {
			return err
		}
		return nil
	})
	return n, err
}

// StartNode starts a node and waits until it is ready.
func (c *Cluster) StartNode(cfg node.Config) *node.Node {
	c.T.Helper()
	return c.StartAll(cfg)[0]
}

// Found starts the first node of a cluster.
func (c *Cluster) Found(name string, changes ...func(*node.Config)) *node.Node {
	c.T.Helper()
	cfg := c.Config(name)
	cfg.Bootstrap = true
	return c.StartNode(changed(cfg, changes))
}

// Join starts a new member. It may not vote yet.
func (c *Cluster) Join(name string, at *node.Node, changes ...func(*node.Config)) *node.Node {
	c.T.Helper()
	return c.StartNode(changed(c.Joining(name, at), changes))
}

// Running returns the nodes that the test has not stopped.
func (c *Cluster) Running() []*node.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.up)
}

// Named returns the running node with a name.
func (c *Cluster) Named(name string) *node.Node {
	c.T.Helper()
	for _, n := range c.Running() {
		if n.Name() == name {
			return n
		}
	}
	c.T.Fatalf("no node %q runs", name)
	return nil
}

// Remove leaves it to the test to close a node.
func (c *Cluster) Remove(n *node.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.up = slices.DeleteFunc(c.up, func(other *node.Node) bool { return other == n })
}

// Close is Stop for a node that may have failed.
func (c *Cluster) Close(n *node.Node) error {
	c.Remove(n)
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	return n.Close(ctx)
}

// Stop closes a node, which must succeed.
func (c *Cluster) Stop(n *node.Node) {
	c.T.Helper()
	if err := c.Close(n); err != nil {
		c.T.Errorf("closing %s: %v", n.Name(), err)
	}
}

// StopAll closes all nodes at the same moment.
func (c *Cluster) StopAll() {
	var wg sync.WaitGroup
	for _, n := range c.Running() {
		wg.Go(func() { c.Stop(n) })
	}
	wg.Wait()
}

// Again returns the config for a restart of the same node at the same addresses.
func (c *Cluster) Again(name string, at wire.Addrs) node.Config {
	cfg := c.Config(name)
	cfg.Mesh.Bind, cfg.ClientTCP.Bind = at.Mesh, at.ClientTCP
	return cfg
}

func OnlyVoter(names ...string) (peers []cluster.RecoverPeer) {
	for _, name := range names {
		peers = append(peers, cluster.RecoverPeer{Node: name, Voter: true})
	}
	return peers
}
