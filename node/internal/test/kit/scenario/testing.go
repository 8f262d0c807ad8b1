package scenario

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
)

// Test runs all scenarios that a driver offers, given its command. The package's TestMain has to call child.Main.
func Test(t *testing.T, driver ...string) {
	t.Helper()
	test(t, Config{Driver: driver})
}

// TestWithout checks that each scenario fails once the driver's client lacks its rule.
func TestWithout(t *testing.T, driver ...string) {
	t.Helper()
	tier.Long(t, "runs each scenario without its rule")
	test(t, Config{Driver: driver, Without: true})
}

// TestSeeds runs generated scenarios. The seeds are fixed, and include each kind of rare fault.
func TestSeeds(t *testing.T, driver ...string) {
	t.Helper()
	tier.Long(t, "runs generated scenarios")
	cfg := Config{Driver: driver, Shrink: time.Minute}
	for seed := range uint64(rareEvery) {
		cfg.Seeds = append(cfg.Seeds, seed)
	}
	test(t, cfg)
}

// withdrawn lists the scenarios of the last release whose rule has an upgrade step in docs/changelog.md.
var withdrawn = []string{
	"holder/old-node.txt",
	// In these, a user calls a program's id that is not public.
	"holder/confirm-loss.txt", "holder/failed-id.txt", "holder/failed-move.txt", "holder/return-waiting.txt", "holder/start-on-demand.txt",
	"core/answer-check.txt", "core/request.txt", "core/request-once.txt", "core/serve-again.txt", "inbox/receipt-refused.txt", // serve without a grant
}

// TestReleased is Test with the scenarios of a release, whose files are in the temporary folder source.
func TestReleased(t *testing.T, source string, driver ...string) {
	t.Helper()
	dir := filepath.Join(source, "testdata", "scenarios")
	for _, name := range withdrawn {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	test(t, Config{Driver: driver, Dir: dir})
}

// ownDir returns the folder with the scenarios of this checkout.
func ownDir(t *testing.T) string {
	t.Helper()
	goMod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		t.Fatal("go env GOMOD:", err)
	}
	return filepath.Join(filepath.Dir(strings.TrimSpace(string(goMod))), "testdata", "scenarios")
}

func test(t *testing.T, cfg Config) {
	t.Helper()
	cfg.Dir = cmp.Or(cfg.Dir, ownDir(t))
	imctl, err := child.Binary()
	if err != nil {
		t.Fatal(err)
	}
	cfg.Imctl, cfg.Stderr = imctl, t.Output()
	var failed []Result
	err = Run(t.Context(), cfg, func(r Result) {
		if r.Err != nil {
			failed = append(failed, r)
		} else {
			t.Log(r)
		}
	})
	for _, r := range failed { // last, because a log may keep only its end
		t.Error(r)
	}
	if err != nil {
		t.Fatal(err)
	}
}
