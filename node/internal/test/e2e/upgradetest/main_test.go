//go:build ci || long

package upgradetest

import (
	"os"
	"testing"
	"time"

	"imroute/node/internal/test/faults"
)

func TestMain(m *testing.M) { os.Exit(faults.Main(m)) }

// patience ends a test that hangs. No test depends on its length.
const patience = 2 * time.Minute

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
