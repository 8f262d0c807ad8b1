//go:build unix

package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// hasWholeManual fails if dir lacks a page of docs, or if a link in any of its pages leads nowhere.
func hasWholeManual(t *testing.T, dir string) {
	t.Helper()
	pages, err := fs.Glob(os.DirFS(checkout), "docs/*/*")
	if err != nil || len(pages) == 0 {
		t.Fatalf("the checkout has no manual: %v", err)
	}
	isExample := func(name string) bool { return strings.HasPrefix(name, "docs/examples/") }
	hasFiles(t, dir, slices.DeleteFunc(pages, isExample)...)
	anyLink := regexp.MustCompile(`\]\(([^)\s]+)\)`)
	packed := os.DirFS(dir)
	err = fs.WalkDir(packed, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" {
			return err
		}
		page, err := fs.ReadFile(packed, name)
		for _, m := range anyLink.FindAllStringSubmatch(codeBlock.ReplaceAllString(string(page), ""), -1) {
			file, _, _ := strings.Cut(m[1], "#")
			if _, err := fs.Stat(packed, path.Join(path.Dir(name), file)); err != nil && !strings.Contains(file, "://") {
				t.Errorf("%s has the dead link %s", name, m[1])
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestPackagedManualHasNoDeadLink(t *testing.T) {
	dir := t.TempDir()
	if err := writeManual(os.DirFS(checkout), dir); err != nil {
		t.Fatal(err)
	}
	hasWholeManual(t, dir)
	hasFiles(t, dir, filepath.Join("node", "admin", "openapi.yaml"))
}

// A folder is refused because it may hold anything, such as the data of an example that was run in place.
func TestManualLinksOnlyToFiles(t *testing.T) {
	for _, target := range []string{"missing.md", "../example", "../../outside.md"} {
		source := fstest.MapFS{
			"README.md":       {Data: []byte("[guide](docs/guide.md#start)")},
			"docs/guide.md":   {Data: []byte("[back](../README.md), [on](" + target + ")")},
			"example/main.go": {},
		}
		if err := writeManual(source, t.TempDir()); err == nil || !strings.Contains(err.Error(), "docs/guide.md") {
			t.Errorf("a link to %s: got %v, want an error that names the page", target, err)
		}
	}
}
