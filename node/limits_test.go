package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTenantLimitsFile(t *testing.T) {
	says := func(err error, text string) bool { return err != nil && strings.Contains(err.Error(), text) }
	file := filepath.Join(t.TempDir(), "tenants.yaml")
	if err := os.WriteFile(file, []byte("acme: {client-rate: x}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := (&Config{Data: "x", Limits: Limits{File: file}}).validate(); !says(err, "tenants.yaml") || !says(err, "want a whole number") {
		t.Error(err)
	}
	if err := (&Config{Data: "x", Limits: Limits{File: file + "x"}}).validate(); !says(err, "tenants") ||
		!says(err, "no such file") && !says(err, "cannot find") {
		t.Error(err)
	}
}
