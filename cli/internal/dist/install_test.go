//go:build unix

package main

// These tests install the product outside the checkout, in each way that docs/start/install.md describes.

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestInstallFromArchive(t *testing.T) {
	needs(t, "tar")
	archive, dir := released(t, ".tar.gz"), t.TempDir()
	must(t, dir, nil, "tar", "-xzf", archive)
	dir = filepath.Join(dir, strings.TrimSuffix(filepath.Base(archive), ".tar.gz"))
	hasFiles(t, dir, "README.md", "THIRD-PARTY.txt", "docs/start/install.md", "man/man1/imctl.1", "completions/imctl.zsh")
	hasWholeManual(t, dir)
	installedAt(t, filepath.Join(dir, "imctl")).doesItsJob(t, "dev")
}

func TestChecksums(t *testing.T) {
	needs(t, "sha256sum")
	dist := filepath.Dir(released(t, ".tar.gz"))
	files, err := os.ReadDir(dist)
	out := must(t, dist, []string{"LC_ALL=C"}, "sha256sum", "--check", checksums)
	if err != nil || strings.Count(out, ": OK\n") != len(files)-1 {
		t.Errorf("%d files, %v:\n%s", len(files), err, out)
	}
}

func TestZipHasTheFiles(t *testing.T) {
	var b bytes.Buffer
	if err := writeZip(&b, fstest.MapFS{"imroute/imctl.exe": {Data: []byte("MZ")}}); err != nil {
		t.Fatal(err)
	}
	z, err := zip.NewReader(bytes.NewReader(b.Bytes()), int64(b.Len()))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := fs.ReadFile(z, "imroute/imctl.exe"); err != nil || string(got) != "MZ" {
		t.Errorf("%q, %v", got, err)
	}
}

func hasFiles(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Size() == 0 {
			t.Errorf("%s is missing or empty: %v", name, err)
		}
	}
}

// sharedCache are the flags of the other builds. Without them, everything would be compiled again.
var sharedCache = []string{"CGO_ENABLED=0", "GOFLAGS=" + os.Getenv("GOFLAGS") + " -trimpath -buildvcs=auto -modcacherw", "GOWORK=off"}

// The manual's command gives a binary like the released one, also where a C compiler turns cgo on.
func TestInstallWithGo(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(checkout, "docs/start/install.md"))
	install := regexp.MustCompile(`(?m)^[^#|].*go install .*\./cli/imctl$`).Find(page)
	if err != nil || install == nil {
		t.Fatal("the page on installing has no command with go install:", err)
	}
	url, dir, bin := origin(t), t.TempDir(), t.TempDir()
	must(t, dir, ownGit, "git", "clone", "-q", url, "imroute")
	clone := filepath.Join(dir, "imroute")
	must(t, clone, append(slices.Clone(sharedCache), "GOBIN="+bin, "CGO_ENABLED=1"), "sh", "-c", string(install))
	built := must(t, dir, nil, "go", "version", "-m", filepath.Join(bin, "imctl"))
	if !strings.Contains(built, "CGO_ENABLED=0") || !strings.Contains(built, "imctl.pgo") {
		t.Errorf("the binary has cgo, or lacks the profile:\n%s", built)
	}
	if err := os.RemoveAll(clone); err != nil {
		t.Fatal(err)
	}
	installedAt(t, filepath.Join(bin, "imctl")).doesItsJob(t, founder("data")...)
}

func TestInstallAsLibrary(t *testing.T) {
	const address = "git.example.test/team/imroute" // git is told to find it at the local URL
	url, dir := origin(t), t.TempDir()
	module := strings.TrimSpace(must(t, checkout, nil, "go", "list", "-m"))
	setting := func(name string) string { return strings.TrimSpace(must(t, dir, nil, "go", "env", name)) }
	env := append([]string{
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url." + url + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + address,
		"GOPRIVATE=git.example.test",
		// The tag has other content in each run, so it must stay out of the developer's module cache.
		"GOMODCACHE=" + t.TempDir(),
		"GOPROXY=file://" + filepath.ToSlash(setting("GOMODCACHE")) + "/cache/download," + setting("GOPROXY"),
	}, sharedCache...)
	for to, from := range map[string]string{"main.go": "testdata/library.go", "go.sum": checkout + "/go.sum"} {
		b, err := os.ReadFile(from)
		if err == nil {
			err = writeFile(filepath.Join(dir, to), b)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	must(t, dir, env, "go", "mod", "init", "example.org/shop")
	must(t, dir, env, "go", "mod", "edit", "-require", module+"@"+tag, "-replace", module+"="+address+".git@"+tag)
	must(t, dir, env, "go", "mod", "tidy")
	if got, want := must(t, dir, env, "go", "run", "."), tag+": room 7 is open\n"; got != want {
		t.Errorf("the program prints %q, want %q", got, want)
	}
}

// Without genproto.go, such a program finds some packages of gRPC in two modules.
func TestLibraryResolvesBesideGRPC(t *testing.T) {
	needs(t)
	root, err := filepath.Abs(checkout)
	if err != nil {
		t.Fatal(err)
	}
	dir, module := t.TempDir(), strings.TrimSpace(must(t, checkout, nil, "go", "list", "-m"))
	program := "package main\n\nimport (\n\t_ \"google.golang.org/grpc\"\n\t_ \"" + module + "/node\"\n)\n\nfunc main() {}\n"
	if err := writeFile(filepath.Join(dir, "main.go"), []byte(program)); err != nil {
		t.Fatal(err)
	}
	must(t, dir, nil, "go", "mod", "init", "example.org/shop")
	must(t, dir, nil, "go", "mod", "edit", "-require", module+"@"+tag, "-replace", module+"="+root)
	must(t, dir, nil, "go", "mod", "tidy")
}
