package main

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

// runByAnotherTest has the packages that a test of the third tier compiles and runs.
var runByAnotherTest = map[string]string{
	"./testdata/tools/apidiff": "TestCompatExportedNamesFires",
}

func mustScan(t *testing.T, root string) []testPackage {
	t.Helper()
	packages, err := scan(root)
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

// The third tier runs every package with the tag long, under which package tier skips nothing. So a
// test is in a tier if a suite has its package and its file compiles. A build constraint must not choose the tier.
func TestEachTestHasATier(t *testing.T) {
	packages := mustScan(t, root)
	runs, err := plan(packages, []string{"long"})
	if err != nil || len(packages) < 100 {
		t.Fatalf("%d packages, %v", len(packages), err)
	}
	planned := strings.Fields(strings.Join(runs, " "))
	for _, p := range packages {
		if !slices.Contains(planned, p.dir) && runByAnotherTest[p.dir] == "" {
			t.Errorf("%s is in no tier: add it to testdata/tools/testall/suites.go", p.dir)
		}
		if runtime.GOOS == "linux" && len(p.unbuilt) > 0 {
			t.Errorf("%s: a build constraint hides the tests in %v; choose their tier with package tier", p.dir, p.unbuilt)
		}
	}
}

func TestEachPatternHasPackages(t *testing.T) {
	packages := mustScan(t, root)
	patterns := slices.Concat(raceInCI, bulkPackages, longestQuick)
	for _, s := range suites {
		patterns = slices.Concat(patterns, s.plain, s.race)
	}
	for _, pattern := range patterns {
		if !slices.ContainsFunc(packages, func(p testPackage) bool { return matches(pattern, p.dir) }) {
			t.Errorf("%s has no tests", pattern)
		}
	}
}

func TestContributingNamesEachSuite(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs/develop/contributing.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "### Suites")
	section, _, _ = strings.Cut(section, "\n#")
	var named []string
	for _, row := range regexp.MustCompile("(?m)^\\| .* \\| `([a-z ]+)` \\|$").FindAllStringSubmatch(section, -1) {
		named = append(named, strings.Fields(row[1])...)
	}
	slices.Sort(named)
	if want := slices.Sorted(slices.Values(suiteNames())); !slices.Equal(slices.Compact(named), want) {
		t.Errorf("the table of folders names the suites %v, want %v", named, want)
	}
}

func TestTestsInVirtualTimeAlsoRunWithoutTheRaceDetector(t *testing.T) {
	runs, err := plan(mustScan(t, root), []string{"core"})
	if err != nil || len(runs) != 2 || strings.Contains(runs[1], "-race") || !strings.Contains(runs[1], e2e+"membertest") {
		t.Errorf("%q, %v", runs, err)
	}
}

func TestFirstTierLinksOnlyItsPackages(t *testing.T) {
	dirs := strings.Fields(firstTier(mustScan(t, root)))
	if !slices.Contains(dirs, e2e+"livetest") || slices.Contains(dirs, e2e+"slotstest") || slices.Contains(dirs, e2e+"restoretest") {
		t.Error(dirs)
	}
}

func TestScan(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a/quick_test.go": "package a; func TestQuick() {}; func TestSlow() { tier.CI() }; func TestLong() { tier.Long() }",
		"a/tag_test.go":   "//go:build long\n\npackage a; func TestLost() {}",
		"b/main_test.go":  "package b; func TestMain() { tier.PackageCI() }; func FuzzIt() {}; func Testify() {}",
		"c/main_test.go":  "package c; func TestSlow() { tier.CI() }; func TestMain() { tier.PackageLong() }",
	} {
		if err := writeFile(filepath.Join(dir, name), text); err != nil {
			t.Fatal(err)
		}
	}
	packages := mustScan(t, dir)
	for i, want := range []string{"TestSlow", "FuzzIt", ""} {
		if p := packages[i]; p.tier != i+1 || strings.Join(p.secondTier(), " ") != want {
			t.Errorf("%+v", p)
		}
	}
	a := packages[0]
	if !slices.Equal(a.unbuilt, []string{"tag_test.go"}) {
		t.Errorf("%+v", a)
	}
	if _, found := placeOf(a.dir); found {
		t.Errorf("a suite has %s", a.dir)
	}

	if err := writeFile(filepath.Join(dir, "a/rig_test.go"), "package a; func start() { tier.CI() }"); err != nil {
		t.Fatal(err)
	}
	if _, err := scan(dir); err == nil {
		t.Error("the second tier would miss the callers of start")
	}
}

func TestSuitesByName(t *testing.T) {
	packages := mustScan(t, root)
	runs, err := plan(packages, []string{"sdks", "processes"})
	if err != nil || len(runs) != 1 || !strings.Contains(runs[0], "-tags long ./node/internal/test/faults ") || !strings.Contains(runs[0], "upgradetest "+e2e+"webtest ") {
		t.Errorf("%q, %v", runs, err)
	}
	if _, err := plan(packages, []string{"sdks", "sdsk"}); err == nil || !strings.Contains(err.Error(), `no suite "sdsk"; choose from: cli processes `) {
		t.Error(err)
	}
}
