package testcluster

import (
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/seed"
)

// realTime holds under the race detector, which may crash in virtual time (golang/go issue 78156).
var realTime = raceEnabled || os.Getenv("IMROUTE_REAL_TIME") != ""

var mainRuns bool

// Main is the TestMain of a package with tests in virtual time. The clock of leases belongs to the process,
// so it must be switched before any node runs. Main also fails if the tests leave a goroutine behind.
func Main(m *testing.M) {
	mainRuns = true
	if !realTime {
		clock.UseRuntime()
	}
	goleak.VerifyTestMain(m)
}

// Virtual runs a parallel test with an empty cluster, in virtual time on a network in memory. The test may
// open no real socket, start no process and have no subtests. Under the race detector or with
// IMROUTE_REAL_TIME=1, the same test runs in real time on sockets.
func Virtual(t *testing.T, test func(*testing.T, *Cluster)) {
	t.Helper()
	if realTime {
		test(t, Parallel(t))
		return
	}
	Simulated(t, test)
}

// Simulated is Virtual for a test that uses Net or Kill. It keeps the network in memory also in real time.
func Simulated(t *testing.T, test func(*testing.T, *Cluster)) {
	t.Helper()
	if !mainRuns {
		t.Fatal("the package lacks: func TestMain(m *testing.M) { testcluster.Main(m) }")
	}
	t.Parallel()
	run := func(t *testing.T) {
		c := newIn(t, simnet.TempDir(t))
		c.Net = simnet.New(0, 200*time.Microsecond, rand.New(rand.NewPCG(seed.Of(t), 1)))
		test(t, c)
	}
	if realTime {
		run(t)
		return
	}
	simnet.Run(t, func(t *testing.T) {
		// Time stops with the test, so goroutines that end by a short time-out need their turn first.
		t.Cleanup(func() { time.Sleep(time.Second) })
		run(t)
	})
}

// Parallel is New for a parallel test.
func Parallel(t *testing.T) *Cluster {
	t.Parallel()
	return New(t)
}

// NeedsVirtualTime skips a test that asserts durations, unless time will be virtual.
func NeedsVirtualTime(t *testing.T) {
	t.Helper()
	if realTime {
		t.Skip("the race detector may crash in virtual time, and real durations depend on the machine")
	}
}
