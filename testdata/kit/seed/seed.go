// Package seed gives randomised tests their seeds, so that a run can be repeated.
package seed

import (
	"hash/crc32"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Of returns a seed above zero and logs it. Each test has its own fixed seed. IMROUTE_SEED names
// another one, or is "random", as in "make sim" and "make faults".
func Of(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(crc32.ChecksumIEEE([]byte(t.Name()))) + 1
	switch given := os.Getenv("IMROUTE_SEED"); given {
	case "":
	case "random":
		seed = uint64(rand.Uint32()) + 1
	default:
		var err error
		if seed, err = strconv.ParseUint(given, 10, 64); err != nil {
			t.Fatalf("IMROUTE_SEED is %q: want a number or random", given)
		}
	}
	t.Logf("IMROUTE_SEED=%d", seed)
	return seed
}
