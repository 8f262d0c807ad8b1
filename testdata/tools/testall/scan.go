package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// testPackage is a folder with tests.
type testPackage struct {
	dir      string   // relative to the module's root, with "./"
	tier     int      // the first one in which tests of the package run
	tests    []string // those that this system compiles
	askForCI []string // the tests that call tier.CI or tier.RunsCI
	unbuilt  []string // files with tests that this system does not compile
	virtual  bool     // some tests need virtual time, and so skip themselves under the race detector
}

// secondTier returns the tests of which the second tier runs more than the first.
func (p testPackage) secondTier() []string {
	switch p.tier {
	case 1:
		return p.askForCI
	case 2:
		return p.tests
	}
	return nil
}

// scan finds all tests below the module's root, also where "./..." does not look.
func scan(root string) (packages []testPackage, err error) {
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		if path != root && (strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules") {
			return fs.SkipDir
		}
		files, err := fs.Glob(os.DirFS(path), "*_test.go")
		if err != nil || len(files) == 0 {
			return err
		}
		dir, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		p := testPackage{dir: "./" + filepath.ToSlash(dir), tier: 1}
		for _, file := range files {
			if err := p.add(path, file); err != nil {
				return err
			}
		}
		packages = append(packages, p)
		return nil
	})
	return packages, err
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)([^a-z]|$)`)

func (p *testPackage) add(dir, name string) error {
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok {
			continue
		}
		p.virtual = p.virtual || mentions(f, "testcluster", "NeedsVirtualTime")
		asksForCI := mentions(f, "tier", "CI", "RunsCI")
		switch isTest := f.Recv == nil && f.Name.Name != "TestMain" && testName.MatchString(f.Name.Name); {
		case f.Name.Name == "TestMain" && mentions(f, "tier", "PackageCI"):
			p.tier = 2
		case f.Name.Name == "TestMain" && mentions(f, "tier", "PackageLong"):
			p.tier = 3
		case !isTest && asksForCI:
			return fmt.Errorf("%s: only a test itself may call tier.CI or tier.RunsCI, but %s does", filepath.Join(dir, name), f.Name)
		case !isTest:
		case !builds(dir, name) && !builds(dir, name, "race"):
			p.unbuilt = append(p.unbuilt, name)
		case asksForCI:
			p.tests, p.askForCI = append(p.tests, f.Name.Name), append(p.askForCI, f.Name.Name)
		default:
			p.tests = append(p.tests, f.Name.Name)
		}
	}
	p.unbuilt = slices.Compact(p.unbuilt)
	return nil
}

func builds(dir, name string, tags ...string) bool {
	context := build.Default
	context.BuildTags = tags
	match, err := context.MatchFile(dir, name)
	return match && err == nil
}

func mentions(f *ast.FuncDecl, pkg string, names ...string) bool {
	for node := range ast.Preorder(f) {
		if s, ok := node.(*ast.SelectorExpr); ok && fmt.Sprint(s.X) == pkg && slices.Contains(names, s.Sel.Name) {
			return true
		}
	}
	return false
}
