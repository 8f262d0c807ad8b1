package cli

import (
	"go/parser"
	"go/token"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// TestPackagesSayWhomTheyAreFor: a public package is in the manual's table of packages for users, or
// its comment begins with the words that make TestCompatExportedNames refuse new names in it.
func TestPackagesSayWhomTheyAreFor(t *testing.T) {
	closed := map[string]bool{}
	for name, source := range sourceFiles(t) {
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		if file.Name.Name == "main" || strings.Contains(name, "/internal/") {
			continue
		}
		says := strings.HasPrefix(file.Doc.Text(), "Package "+file.Name.Name+" is not for users")
		closed[path.Dir(name)] = closed[path.Dir(name)] || says
	}
	forUsers := packagesForUsers(t)
	for dir, says := range closed {
		switch {
		case says && forUsers[dir]:
			t.Errorf("%s says that it is not for users, but docs/build/go-reference.md lists it", dir)
		case !says && !forUsers[dir]:
			t.Errorf("%s is public: move it under internal, or list it in docs/build/go-reference.md", dir)
		}
	}
}

func packagesForUsers(t *testing.T) map[string]bool {
	page, err := os.ReadFile("../docs/build/go-reference.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## Packages for users")
	section, _, _ = strings.Cut(section, "\n#")
	listed := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z/]+)` \\|").FindAllStringSubmatch(section, -1) {
		listed[row[1]] = true
	}
	return listed
}
