package scenario

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"imroute/node/nodetest"
)

// Test runs all scenarios that a driver offers, given its command. The package's TestMain should
// call nodetest.Main, which removes the imctl that Test builds.
func Test(t *testing.T, driver ...string) {
	t.Helper()
	test(t, Config{Driver: driver})
}

// TestWithout checks that each scenario fails once the driver's client lacks its rule.
func TestWithout(t *testing.T, driver ...string) {
	t.Helper()
	test(t, Config{Driver: driver, Without: true})
}

func test(t *testing.T, cfg Config) {
	t.Helper()
	if testing.Short() {
		t.Skip("long: runs the scenarios for SDKs")
	}
	goMod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		t.Fatal("go env GOMOD:", err)
	}
	cfg.Dir = filepath.Join(filepath.Dir(strings.TrimSpace(string(goMod))), "testdata", "scenarios")
	cfg.Imctl, cfg.Stderr = nodetest.Binary(t), t.Output()
	err = Run(t.Context(), cfg, func(r Result) {
		if r.Err != nil {
			t.Error(r)
		} else {
			t.Log(r)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}
