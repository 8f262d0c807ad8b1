package behaviourtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// today is the root of the module.
const today = "../../../../.."

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	b, err := os.ReadFile(from)
	check(t, err)
	check(t, os.MkdirAll(filepath.Dir(to), 0o755))
	check(t, os.WriteFile(to, b, 0o644))
}

// dependOnSources keeps "go test" from reusing a result after the code has changed. Its cache
// watches the files that a test looks at, but not those that the test's commands read.
func dependOnSources(t *testing.T) {
	t.Helper()
	for _, dir := range []string{"cli", "mesh", "node", "raftfsm"} {
		check(t, filepath.WalkDir(filepath.Join(today, dir), func(path string, _ fs.DirEntry, err error) error {
			if err == nil {
				_, err = os.Stat(path)
			}
			return err
		}))
	}
}

// releasedTests runs "go test" in a folder, and reports each story that fails twice. At least one must run.
// A few tests of a release race with the product of that release, too, and cannot be repaired any more.
// A change of behaviour fails both times.
func releasedTests(t *testing.T, dir string, args ...string) {
	t.Helper()
	failures := failuresOf(t, dir, args...)
	if len(failures) == 0 {
		return
	}
	t.Logf("the first of two tries has failed:\n%s", strings.Join(failures, "\n"))
	for _, failure := range failuresOf(t, dir, args...) {
		t.Error(failure)
	}
}

func failuresOf(t *testing.T, dir string, args ...string) (failures []string) {
	t.Helper()
	dependOnSources(t)
	// With -trimpath the build cache serves every folder.
	flags := []string{"test", "-json", "-vet=off", "-count=1", "-tags=long", "-trimpath", "-buildvcs=false", "-timeout=20m"}
	if raceEnabled {
		flags = append(flags, "-race")
	}
	cmd := exec.CommandContext(t.Context(), "go", append(flags, args...)...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()

	printed, count := map[string]string{}, map[string]int{}
	for line := range bytes.Lines(out) {
		var e struct{ Action, Package, Test, Output string }
		check(t, json.Unmarshal(line, &e))
		name := strings.TrimSpace(e.Package + " " + e.Test)
		printed[name] += e.Output
		if e.Test != "" {
			count[e.Action]++
		}
		if e.Action == "skip" && e.Test != "" { // CI must see the reason
			t.Run(e.Test, func(t *testing.T) { t.Skip(printed[name]) })
		}
		if e.Action == "fail" || e.Action == "build-fail" {
			failures = append(failures, fmt.Sprintf("%s failed:\n%s", name, printed[name]))
		}
	}
	switch {
	case err != nil:
		failures = append(failures, fmt.Sprintf("%s: %v\n%s", cmd, err, &stderr))
	case count["pass"]+count["skip"] == 0:
		t.Errorf("%s found no story", cmd)
	}
	t.Logf("%d passed, %d skipped", count["pass"], count["skip"])
	return failures
}
