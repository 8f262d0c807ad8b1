package nostore_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const (
	tag     = "imroute_nostore"
	program = "imroute/testdata/tools/nostore"
)

// TestLinksNoStore lists the modules of a real program. Those of Pebble bring many others with them.
func TestLinksNoStore(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-tags", tag, "-f", "{{with .Module}}{{.Path}}{{end}}", program).Output()
	modules := slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
	if err != nil || !slices.Contains(modules, "github.com/hashicorp/raft") {
		t.Fatalf("the program does not link Raft: %v, %v", modules, err)
	}
	for _, m := range modules {
		if strings.HasPrefix(m, "github.com/cockroachdb/") || strings.HasPrefix(m, "github.com/jackc/") {
			t.Errorf("the program links %s: only node/internal/store/drivers may import a store", m)
		}
	}
}
