// Package tier assigns tests to three tiers, each of which includes those before it:
//
//	go test ./...             the first tier, which "make test" runs
//	go test -tags ci ./...    also the tests that "make test-ci" adds
//	go test -tags long ./...  all tests, as "make test-long" runs them
//
// A test is in the first tier unless it, or its package's TestMain, calls a function of this package. No file
// has these tags in a build constraint, so editors and linters see all tests. Benchmarks belong to no tier.
// The flag -short leaves out all that calls CI or Long, whatever the tags are.
package tier

import (
	"flag"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

// CI skips a test in the first tier. The reason why says what makes it slow.
func CI(t testing.TB, why string) {
	t.Helper()
	if !RunsCI() && !isBenchmark(t) {
		t.Skip("needs -tags ci: " + why)
	}
}

// Long skips a test in the first two tiers. The reason why says what makes it slow.
func Long(t testing.TB, why string) {
	t.Helper()
	if !RunsLong() && !isBenchmark(t) {
		t.Skip("needs -tags long: " + why)
	}
}

// PackageCI, called from TestMain, leaves all tests of a package out of the first tier. "make test" then does
// not compile the package's tests, which saves seconds if they link a whole node.
func PackageCI() {
	if !hasTag("ci") && !hasTag("long") {
		runNoTest()
	}
}

// PackageLong is like PackageCI for the first two tiers.
func PackageLong() {
	if !hasTag("long") {
		runNoTest()
	}
}

// RunsCI reports whether this run includes the second tier. A test may then choose a larger size.
func RunsCI() bool { return !testing.Short() && hasTag("ci") || RunsLong() }

// RunsLong reports whether this run includes the third tier.
func RunsLong() bool { return !testing.Short() && hasTag("long") }

// runNoTest makes "go test" report "no tests to run".
func runNoTest() {
	flag.Parse()
	if err := flag.Set("test.run", "^$"); err != nil {
		panic(err) // package testing defines the flag
	}
}

func isBenchmark(t testing.TB) bool {
	_, is := t.(*testing.B)
	return is
}

// hasTag reads the tags from the binary. Unlike a flag, a tag may also be passed to packages that do not
// import this one.
func hasTag(tag string) bool {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return false
	}
	for _, s := range info.Settings {
		if s.Key == "-tags" {
			return slices.Contains(strings.Split(s.Value, ","), tag)
		}
	}
	return false
}
