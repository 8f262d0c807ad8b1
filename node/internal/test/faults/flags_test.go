package faults

import (
	"cmp"
	"flag"
	"os"
	"testing"
)

// These flags follow the package in a command: go test -tags long -run NAME ./node/internal/test/faults -size 100.
var (
	manual = flag.Bool("manual", false, "also run the tests that no tier has, because they take minutes or need a quiet machine")
	only   = flag.String("only", "", "run only the faults or mutations with this `text` in their name")
	size   = flag.Uint("size", 0, "the size of a test, in the unit that its comment names; 0: its default")

	simSeeds = flag.Uint("seeds", 0, "how many consecutive seeds a simulation runs; 0: its default")
	simLogs  = flag.Bool("logs", false, "print the nodes' logs after a failed simulation")
)

// onRequest skips a test without the flag -manual.
func onRequest(t *testing.T, what string) {
	t.Helper()
	if !*manual {
		t.Skip("needs -manual: " + what)
	}
}

// sizeOr returns the flag -size, or a test's default.
func sizeOr(otherwise uint) int { return int(cmp.Or(*size, otherwise)) }

// showsLogs reports whether a failed simulation prints the logs of its nodes.
func showsLogs() bool { return *simLogs || os.Getenv("IMROUTE_TEST_LOG") != "" }
