package nostore_test

import (
	"debug/buildinfo"
	"strings"
	"testing"
)

// TestLinksNoStore reads the modules of a real program. Those of Pebble bring many others with them.
func TestLinksNoStore(t *testing.T) {
	path, err := built()
	if err != nil {
		t.Fatal(err)
	}
	info, err := buildinfo.ReadFile(path)
	if err != nil || len(info.Deps) == 0 {
		t.Fatalf("the program names no modules: %v", err)
	}
	for _, m := range info.Deps {
		if strings.HasPrefix(m.Path, "github.com/cockroachdb/") || strings.HasPrefix(m.Path, "github.com/jackc/") {
			t.Errorf("the program links %s: only node/internal/history/homes may import a store", m.Path)
		}
	}
}
