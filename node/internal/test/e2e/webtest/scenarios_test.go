package webtest_test

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"imroute/node/internal/test/kit/scenario"
)

var jsDriver = []string{"node", "--no-warnings", "testdata/driver.mjs"}

func TestScenariosInJavaScript(t *testing.T) {
	findNode(t)
	t.Parallel()
	scenario.Test(t, jsDriver...)
}

func TestScenariosInJavaScriptWithTheJSONForm(t *testing.T) {
	needsNode(t)
	t.Parallel()
	scenario.Test(t, append(slices.Clone(jsDriver), "--json")...)
}

func TestGeneratedScenariosInJavaScript(t *testing.T) {
	needsNode(t)
	t.Parallel()
	scenario.TestSeeds(t, jsDriver...)
}

func TestScenariosFailWithoutTheirRules(t *testing.T) {
	needsNode(t)
	t.Parallel()
	scenario.TestWithout(t, jsDriver...)
}

// TestScenariosInGo is in this package because it runs without the race detector, which would only
// check the runner.
func TestScenariosInGo(t *testing.T) {
	t.Parallel()
	driver := filepath.Join(t.TempDir(), "godriver")
	if out, err := exec.Command("go", "build", "-o", driver, "imroute/node/internal/test/kit/scenario/godriver").CombinedOutput(); err != nil {
		t.Fatalf("building the driver: %v\n%s", err, out)
	}
	scenario.Test(t, driver)
}
