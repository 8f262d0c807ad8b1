package upgradetest

import (
	"os"
	"testing"
	"time"

	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
)

func TestMain(m *testing.M) {
	tier.PackageCI()
	os.Exit(child.Main(m))
}

// patience ends a test that hangs. No test depends on its length.
const patience = 2 * time.Minute

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
