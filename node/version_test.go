package node

import (
	"runtime/debug"
	"testing"
)

func TestModuleVersion(t *testing.T) {
	library := func(replace *debug.Module) debug.BuildInfo {
		dep := &debug.Module{Path: "m", Version: "v0.1.0", Replace: replace}
		return debug.BuildInfo{Main: debug.Module{Path: "shop", Version: "v1.9.9"}, Deps: []*debug.Module{dep}}
	}
	clone := func(version string) debug.BuildInfo {
		return debug.BuildInfo{Main: debug.Module{Path: "m", Version: version}}
	}
	for _, c := range []struct {
		name string
		info debug.BuildInfo
		want string
	}{
		{"tagged clone", clone("v0.3.0"), "v0.3.0"},
		{"go run", clone("(devel)"), "v0.11.0-dev"},
		{"clone without tags", clone("v0.0.0-20261227070800-9e2e7384abcd"), "v0.11.0-dev.20261227070800.g9e2e7384abcd"},
		{"changed clone after a tag", clone("v0.3.1-0.20261227070800-0123456789ab+dirty"), "v0.11.0-dev.20261227070800.g0123456789ab-dirty"},
		{"library", library(nil), "v0.1.0"},
		{"library from another address", library(&debug.Module{Path: "example.org/m", Version: "v0.2.0"}), "v0.2.0"},
		{"library from a folder", library(&debug.Module{Path: "../m", Version: "(devel)"}), "v0.11.0-dev"},
	} {
		if got := moduleVersion(&c.info, "m"); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
