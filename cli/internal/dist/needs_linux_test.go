package main

import (
	"slices"
	"strings"
	"testing"
)

// dpkg runs the script that makes the user before it looks at Depends.
func TestDebDeclaresWhatItsScriptsNeed(t *testing.T) {
	needs(t, "dpkg-deb")
	if got := must(t, scratch, nil, "dpkg-deb", "--field", released(t, ".deb"), "Pre-Depends"); strings.TrimSpace(got) != "passwd" {
		t.Errorf("Pre-Depends is %q, want passwd for useradd", got)
	}
}

func TestRPMDeclaresWhatItsScriptsNeed(t *testing.T) {
	needs(t, "rpm")
	got := strings.Fields(must(t, scratch, nil, "rpm", "--dbpath", t.TempDir(), "--query", "--package", "--requires", released(t, ".rpm")))
	for _, program := range []string{"/bin/sh", "/usr/bin/id", "/usr/sbin/useradd"} {
		if !slices.Contains(got, program) {
			t.Errorf("%s is not among %q", program, got)
		}
	}
}
