// Package local starts real nodes inside a test, for Go programs that hold ids: one with [Start], or three that can
// fail with [StartCluster]. [Advance] lets hours pass at once.
package local

import (
	"context"
	"time"

	"imroute/node"
	"imroute/node/guest"
	"imroute/node/internal/base/system"
)

// TB is the part of testing.TB that this package needs.
type TB interface {
	Helper()
	TempDir() string
	Cleanup(func())
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

const (
	clusterName = "test"
	secret      = "only for this test's own node"
	timeout     = time.Minute // tests may run on a busy machine
)

// Start starts a cluster of one node on loopback. The node ends with the test.
func Start(t TB) *node.Node {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	cfg := node.Config{
		Name: "local", Data: t.TempDir(), MinFreeDisk: 1, Bootstrap: true, Mesh: node.Bind{Bind: "127.0.0.1:0"},
		Discover: node.Discover{Cluster: clusterName, Secret: secret},
		// The node leads after one to two heartbeats.
		Timings: node.Timings{Heartbeat: 10 * time.Millisecond, Election: 10 * time.Millisecond, Renew: 50 * time.Millisecond},
		Host:    &system.Host{Skip: new(system.Skip)},
	}
	n, err := node.Start(ctx, cfg, nil)
	if err != nil {
		t.Fatalf("starting a node for the test: %v", err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		if err := n.Close(ctx); err != nil {
			t.Errorf("closing the test's node: %v", err)
		}
	})
	return n
}

// Join returns a guest of the node, which stands for another instance of the program.
func Join(t TB, n *node.Node) *guest.Guest {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	cfg := guest.Config{Join: []string{n.Addrs().Mesh}, Cluster: clusterName, Secret: secret, Skip: n.Parts().Skip}
	g, err := guest.Start(ctx, cfg, nil)
	if err != nil {
		t.Fatalf("starting a guest for the test: %v", err)
	}
	t.Cleanup(g.Close)
	return g
}
