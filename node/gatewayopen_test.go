package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestStartAfterBadClientKeys: the gateway is made after Raft has started. Its failure must leave a
// folder with which the node can start again, whether that is new or in use.
func TestStartAfterBadClientKeys(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keys, []byte("no key"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newCluster(t)
	for range 2 {
		cfg := c.config("n1")
		cfg.Bootstrap, cfg.Dev, cfg.ClientKeys = true, false, keys
		if _, err := c.open(cfg); err == nil || !strings.Contains(err.Error(), "--client-keys") {
			t.Fatalf("got %v, want an error that names the flag", err)
		}
		c.stop(c.found("n1", func(cfg *Config) { cfg.Dev = false }))
	}
}
