package raftgroup

import (
	"os"
	"strings"
	"testing"
)

// TestRaftVersion fails when somebody changes a library on whose internals this package depends.
func TestRaftVersion(t *testing.T) {
	mod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("WORKAROUNDS.md")
	if err != nil {
		t.Fatal(err)
	}
	libraries := map[string]int{"github.com/hashicorp/raft": 0, "github.com/hashicorp/raft-wal": 0, "github.com/hashicorp/raft-boltdb/v2": 0}
	for line := range strings.Lines(string(mod)) {
		words := strings.Fields(strings.TrimPrefix(strings.TrimPrefix(line, "require "), "replace "))
		if len(words) < 2 {
			continue
		}
		if _, pinned := libraries[words[0]]; !pinned {
			continue
		}
		libraries[words[0]]++
		if strings.Contains(line, "=>") || !strings.Contains(string(page), "`"+words[0]+" "+words[1]+"`") {
			t.Errorf("go.mod has %q. This package depends on that library's internals: "+
				"check every row of raftfsm/raftgroup/WORKAROUNDS.md, then name the new version there", strings.TrimSpace(line))
		}
	}
	for library, lines := range libraries {
		if lines == 0 {
			t.Errorf("go.mod lacks %s: update raftfsm/raftgroup/WORKAROUNDS.md", library)
		}
	}
}
