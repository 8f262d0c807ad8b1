// Package testcluster runs nodes in the process of a test, over loopback sockets and real disks.
// Tests that kill, pause or cut off nodes need processes, which node/nodetest starts.
package testcluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/datadir"
	"imroute/testdata/wait"
)

// Cluster is the nodes n1, n2 and so on, which run until the test ends.
type Cluster struct {
	Nodes []*node.Node
	Admin *admin.Client // of n1, with its admin token
}

// Start returns when all nodes are ready. Each has the settings of Config, after the changes that
// are not nil. n1 founds the cluster, and the others join it.
func Start(t testing.TB, size int, changes ...func(*node.Config)) *Cluster {
	t.Helper()
	c := &Cluster{}
	for i := range size {
		cfg := Config(t)
		if i > 0 {
			token, err := c.Admin.CreateToken(t.Context(), admin.JoinTokenRequest{})
			if err != nil {
				t.Fatalf("creating a join token: %v", err)
			}
			cfg.Name, cfg.Bootstrap = fmt.Sprint("n", i+1), false
			cfg.Join, cfg.Token = []string{c.Nodes[0].Addrs().Mesh}, token.Token
		}
		for _, change := range changes {
			if change != nil {
				change(&cfg)
			}
		}
		c.Nodes = append(c.Nodes, StartNode(t, cfg))
		if i == 0 {
			c.Admin = adminOf(t, c.Nodes[0], cfg)
		}
	}
	return c
}

// AwaitRedundancy returns once any one node may stop. Start does not wait for the promotion of voters.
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
	free := node.Bind{Bind: "127.0.0.1:0"}
	return node.Config{
		Name: "n1", Data: t.TempDir(), Bootstrap: true, Dev: true, MinFreeDisk: 1,
		Mesh: free, ClientTCP: free, ClientWS: free, Admin: free,
		Timings: node.Timings{Lease: 20 * time.Second, Quiet: time.Minute},
	}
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

func adminOf(t testing.TB, n *node.Node, cfg node.Config) *admin.Client {
	t.Helper()
	token, err := os.ReadFile(filepath.Join(cfg.Data, string(datadir.AdminTok)))
	if err != nil && !cfg.Dev {
		t.Fatal(err)
	}
	api, err := admin.NewClient(admin.ClientConfig{
		Addrs: []string{n.Addrs().Admin}, Token: strings.TrimSpace(string(token)), Timeout: wait.Patience,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(api.Close)
	return api
}
