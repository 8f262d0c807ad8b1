package limitstest

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"imroute/cli/kit"
	"imroute/mesh/identity"
	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
)

var fileTrials = map[string]trial{
	"bytes of a configuration file, secret, certificate or key set": tryFiles,
	"bytes of the tenants file":                                     tryTenants,
}

// padded writes a file of n bytes: content, and then empty lines.
func padded(t *testing.T, content []byte, n int) string {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, append(content, bytes.Repeat([]byte("\n"), n-len(content))...), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// tryStart reports whether a node starts with cfg.
func tryStart(t *testing.T, cfg node.Config) error {
	n, err := node.Start(t.Context(), cfg, nil)
	if err == nil {
		testcluster.Stop(t, n)
	}
	return err
}

func tryFiles(t *testing.T, r *rig) {
	size(t, r.stated[0], func(_ context.Context, n int) error {
		_, err := kit.ReadFile(padded(t, nil, n)) // imctl reads settings and secrets with it
		return err
	})

	ca, err := identity.NewCA(1)
	if err != nil {
		t.Fatal(err)
	}
	key := identity.NewKey()
	cert, err := ca.IssueServer([]string{"localhost"}, key.Public(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	size(t, r.stated[0], func(_ context.Context, n int) error {
		cfg := config(t)
		cfg.ClientTLS = node.ClientTLS{CertFile: padded(t, cert, n), KeyFile: padded(t, identity.KeyPEM(key), 1000)}
		return tryStart(t, cfg)
	})
	size(t, r.stated[0], func(_ context.Context, n int) error {
		cfg := config(t)
		cfg.Dev, cfg.ClientKeys = false, padded(t, cert, n)
		return tryStart(t, cfg)
	})
}

func tryTenants(t *testing.T, r *rig) {
	size(t, r.stated[0], func(_ context.Context, n int) error {
		cfg := config(t)
		cfg.Limits.File = padded(t, []byte("acme: {}"), n)
		return tryStart(t, cfg)
	})
}
