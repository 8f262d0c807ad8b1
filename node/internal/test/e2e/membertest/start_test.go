package membertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
)

// TestStartAfterBadClientKeys: the gateway is made after Raft has started. Its failure must leave a
// folder with which the node can start again, whether that is new or in use.
func TestStartAfterBadClientKeys(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keys, []byte("no key"), 0o600); err != nil {
		t.Fatal(err)
	}
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		for range 2 {
			cfg := c.Config("n1")
			cfg.Bootstrap, cfg.Dev, cfg.ClientKeys = true, false, keys
			if _, err := c.Open(cfg); err == nil || !strings.Contains(err.Error(), "--client-keys") {
				t.Fatalf("got %v, want an error that names the flag", err)
			}
			c.Stop(c.Found("n1", func(cfg *node.Config) { cfg.Dev = false }))
		}
	})
}
