package behaviourtest

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"imroute/node/internal/test/kit/release"
)

// releasedImport matches an import of the release's module. That has the name imroute, also if
// "make module" has given today's another one.
var releasedImport = regexp.MustCompile(`"(?:imroute)/([\w/]+)"`)

// todaysImport begins the import of one of today's packages. "make module" rewrites it.
const todaysImport = `"imroute/`

// releasedModule is the name of a release's module in the workspace. It lies below today's node, so that its
// tests may import today's clusterKit.
const releasedModule = "imroute/node/released"

// clusterKit starts nodes and reaches into their parts, which change freely, so it must be as new as they are.
var clusterKit = []string{"node/internal/test/kit/testcluster", "node/internal/test/kit/simnet"}

// redirect gives a release's tests today's clusterKit, and today's package for each public one that still
// exists. They keep the others for themselves: their clients, codecs, rigs and routing table, which no promise covers.
func redirect(quoted []byte) []byte {
	pkg := string(releasedImport.FindSubmatch(quoted)[1])
	folders := strings.Split(pkg, "/")
	sources, _ := filepath.Glob(filepath.Join(today, pkg, "*.go")) // the pattern is valid
	public := len(sources) > 0 && !slices.Contains(folders, "internal") && !slices.Contains(folders, "testdata") && folders[0] != "raftfsm"
	if public || slices.Contains(clusterKit, pkg) {
		return []byte(todaysImport + pkg + `"`)
	}
	return []byte(`"` + releasedModule + "/" + pkg + `"`)
}

// workspace returns a folder with the tests of a release, as releasedModule.
func workspace(t *testing.T, commit string) string {
	t.Helper()
	dir := release.Source(t, commit)
	root, err := filepath.Abs(today)
	check(t, err)

	check(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, releasedImport.ReplaceAllFunc(source, redirect), 0o644)
	}))
	useTodaysImctl(t, filepath.Join(dir, "cli"))
	check(t, os.Remove(filepath.Join(dir, "node/internal/test/e2e/webtest/browser_hints_test.go"))) // no story; it sets an internal part of a node
	// One test calls an internal part of a node, and needs today's types for that.
	replaceIn(t, filepath.Join(dir, "node/internal/test/e2e/gatewaytest/state_test.go"),
		`"`+releasedModule+`/node/internal/transport/handover"`, todaysImport+`node/internal/transport/handover"`)
	// The scripted nodes announce the revision of 0.9.0, which today's SDK refuses.
	for _, script := range []string{"fake_node.mjs", "races.mjs"} {
		replaceIn(t, filepath.Join(dir, "node/internal/test/e2e/webtest/testdata", script), "revision: 5", "revision: 6")
	}
	for _, args := range [][]string{{"mod", "edit", "-module", releasedModule}, {"work", "init", ".", root}} {
		cmd := exec.Command("go", args...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
	}

	const clientsFromNPM = "testdata/tools/jslint/node_modules" // "make tools" installs them
	if _, err := os.Stat(filepath.Join(root, clientsFromNPM)); !errors.Is(err, fs.ErrNotExist) {
		check(t, os.Symlink(filepath.Join(root, clientsFromNPM), filepath.Join(dir, clientsFromNPM)))
	}
	return dir
}

func replaceIn(t *testing.T, file, former, now string) {
	t.Helper()
	text, err := os.ReadFile(file)
	check(t, err)
	if !strings.Contains(string(text), former) {
		t.Fatalf("%s does not have %s", file, former)
	}
	check(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(text), former, now)), 0o644))
}

// useTodaysImctl leaves only the runner of shell stories in a release's package cli. The runner
// calls Main for each imctl.
func useTodaysImctl(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	check(t, err)
	for _, file := range files {
		if name := filepath.Base(file); name != "main_test.go" && !strings.HasPrefix(name, "script_") {
			check(t, os.Remove(file))
		}
	}
	source := "package cli; import today " + todaysImport + `cli"; var Main = today.Main`
	check(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(source), 0o644))
}
