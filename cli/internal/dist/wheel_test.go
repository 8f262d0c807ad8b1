package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/node"
	"imroute/testdata/kit/testpython"
)

func TestPythonVersion(t *testing.T) {
	for version, want := range map[string]string{
		"v1.2.3":                   "1.2.3",
		"v1.2.3-RC.1":              "1.2.3.dev0+rc.1",
		"v0.5.0-dev.20260101.gabc": "0.5.0.dev0+dev.20260101.gabc",
	} {
		if got := pythonVersion(version); got != want {
			t.Errorf("%s: got %s, want %s", version, got, want)
		}
	}
	project, err := os.ReadFile(filepath.Join("../../..", pythonSource, "pyproject.toml"))
	release, _, _ := strings.Cut(npmVersion(node.Version), "-")
	if err != nil || !strings.Contains(string(project), `version = "`+release) {
		t.Errorf("pyproject.toml does not have the version %s: %v", release, err)
	}
}

const describeInstalled = `
import importlib.metadata, imroute
d = importlib.metadata.distribution("imroute")
print(d.requires, d.metadata["Requires-Python"], d.metadata["Summary"])
print(sorted((f.name, f.hash.value) for f in d.files if f.parts[0] == "imroute"))`

// TestPythonPackage installs the wheel and a git URL, which must give the same package.
func TestPythonPackage(t *testing.T) {
	needs(t, "git")
	python := testpython.Interpreter(t)
	dist, clone := t.TempDir(), t.TempDir()
	wheel, err := writeWheel("../../..", "v1.2.3-4-g0123abc", dist)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(clone, pythonSource), os.DirFS("../../../"+pythonSource)); err != nil {
		t.Fatal(err)
	}
	must(t, clone, nil, "git", "init")
	must(t, clone, nil, "git", "add", ".")
	must(t, clone, nil, "git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--no-gpg-sign", "-m", "Test")
	install := func(source string) string {
		dir := t.TempDir()
		must(t, dir, nil, python, "-m", "pip", "install", "--no-index", "--no-deps", "--no-build-isolation",
			"--no-compile", "--no-cache-dir", "--target", ".", source)
		return must(t, dir, nil, python, "-c", describeInstalled)
	}
	fromWheel := install(filepath.Join(dist, wheel))
	fromGit := install("git+file://" + clone + "#subdirectory=" + pythonSource)
	if fromWheel != fromGit || !strings.Contains(fromWheel, "py.typed") {
		t.Errorf("from the wheel:\n%s\nfrom git:\n%s", fromWheel, fromGit)
	}
}
