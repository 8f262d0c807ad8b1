// Package release gives tests the source and the imctl binaries of earlier releases.
package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"imroute/testdata/kit/tier"
)

// The commits that were released, by the format that they write.
const (
	Format1 = "ba99026"  // 0.1.0
	Format2 = "c7b7aa7"  // 0.2.0
	Format3 = "9e2e7384" // 0.3.0
	Format4 = "fabf2ef8" // 0.4.0
	Format5 = "77d2bdaa" // 0.5.0
	Format6 = "f95d405c" // 0.6.0
	Format7 = "a168224c" // 0.7.0
	Format8 = "ed10d6e5" // 0.8.0

	Last = Format8
)

// ownJSON lists the releases whose JSON library does not compile against the package encoding/json/v2 of Go 1.27.
// Without that package, the library uses its own code, as it did in the released binaries.
var ownJSON = []string{Format2, Format3, Format4}

// Binary returns the path of a release's imctl. If the variable IMROUTE_RELEASES names a folder
// with a file imctl-COMMIT, that is the binary. Otherwise Binary builds it from the git history,
// and skips the test if the history lacks the commit.
func Binary(t testing.TB, commit string) string {
	t.Helper()
	tier.CI(t, "runs the binary of release "+commit)
	skipEarlier(t, commit)
	if dir := os.Getenv("IMROUTE_RELEASES"); dir != "" {
		path := filepath.Join(dir, "imctl-"+commit)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	path := filepath.Join(t.TempDir(), "imctl-"+commit)
	// With -trimpath the build cache serves the packages that have not changed since.
	build := exec.Command("go", "build", "-pgo=off", "-trimpath", "-buildvcs=false", "-o", path, "./cli/imctl")
	if slices.Contains(ownJSON, commit) {
		build.Env = append(os.Environ(), "GOEXPERIMENT=nojsonv2")
	}
	run(t, Source(t, commit), build)
	return path
}

// Source returns a temporary folder with the files of a release. It skips the test if the git
// history lacks the commit.
func Source(t testing.TB, commit string) string {
	t.Helper()
	skipEarlier(t, commit)
	root, err := exec.Command("git", "rev-parse", "--show-toplevel").Output()
	if err != nil || exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		t.Skipf("needs git and a clone with commit %s", commit)
	}
	dir := t.TempDir()
	archive := filepath.Join(t.TempDir(), "source.tar")
	run(t, strings.TrimSpace(string(root)), exec.Command("git", "archive", "-o", archive, commit))
	run(t, dir, exec.Command("tar", "-xf", archive))
	return dir
}

// skipEarlier leaves the releases before the last one to "make release-check".
func skipEarlier(t testing.TB, commit string) {
	t.Helper()
	if commit != Last {
		OnlyInReleaseCheck(t)
	}
}

// OnlyInReleaseCheck skips a test outside of "make release-check".
func OnlyInReleaseCheck(t testing.TB) {
	t.Helper()
	if os.Getenv("IMROUTE_RELEASE_CHECK") == "" {
		t.Skip("make release-check runs the earlier releases and their SDKs")
	}
}

func run(t testing.TB, dir string, cmd *exec.Cmd) {
	t.Helper()
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}
