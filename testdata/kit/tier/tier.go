// Package tier assigns a test to one of three tiers, each of which includes those before it:
//
//	go test ./...             the quick suite, which "make test" runs
//	go test -tags ci ./...    also the tests that .ci/run adds
//	go test -tags long ./...  all tests, as "make test-long" runs them
//
// A test is quick unless it calls CI or Long. The files of a package without quick tests have the build
// constraint "ci || long" or "long" instead, so that the quick suite neither compiles nor links them.
// The flag -short leaves out all that calls CI or Long, whatever the tags are.
package tier

import (
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

// CI skips a test in the quick suite. The reason why says what makes it slow.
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

// RunsCI reports whether this run includes the second tier. A test may then choose a larger size.
func RunsCI() bool { return includes("ci") || includes("long") }

// RunsLong reports whether this run includes the third tier.
func RunsLong() bool { return includes("long") }

// isBenchmark: a benchmark runs only on request, so it belongs to no tier.
func isBenchmark(t testing.TB) bool {
	_, is := t.(*testing.B)
	return is
}

// includes reads the tags from the binary. With a constant for each tag, Go would compile all
// importers of this package again for each tier.
func includes(tag string) bool {
	info, ok := debug.ReadBuildInfo()
	if !ok || testing.Short() {
		return false
	}
	for _, s := range info.Settings {
		if s.Key == "-tags" {
			return slices.Contains(strings.Split(s.Value, ","), tag)
		}
	}
	return false
}
