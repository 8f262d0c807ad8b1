//go:build unix

package main

import (
	"os/exec"
	"testing"
)

func TestPackageVersion(t *testing.T) {
	ascending := []struct{ described, want string }{
		{"v0.3.0", "0.3.0"},
		{"v0.11.0-dev", "0.11.0~dev"},
		{"v0.11.0-dev.20261227070800.gf234567", "0.11.0~dev.20261227070800.gf234567"},
		{"v0.11.0-dev.20261228010000.g0123456-dirty", "0.11.0~dev.20261228010000.g0123456+dirty"},
		{"c7b7aa7", "0.11.0~dev.c7b7aa7"},
		{"v0.11.0-rc.1", "0.11.0~rc.1"},
		{"v0.11.0", "0.11.0"},
		{"v1.2.0-rc.1", "1.2.0~rc.1"},
		{"v1.2.0-rc.1-3-gc7b7aa7", "1.2.0~rc.1+3.gc7b7aa7"},
		{"v1.2.0", "1.2.0"},
		{"v1.2.0-9-gc7b7aa7", "1.2.0+9.gc7b7aa7"},
		{"v1.2.0-10-g1234567-dirty", "1.2.0+10.g1234567.dirty"},
		{"1.2.1", "1.2.1"},
	}
	for _, c := range ascending {
		if got := packageVersion(numbered(c.described)); got != c.want {
			t.Errorf("%s: %s, want %s", c.described, got, c.want)
		}
	}
	needs(t, "dpkg")
	for i, c := range ascending[1:] {
		if out, err := exec.Command("dpkg", "--compare-versions", ascending[i].want, "lt", c.want).CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("dpkg does not sort %s before %s: %v %s", ascending[i].want, c.want, err, out)
		}
	}
}
