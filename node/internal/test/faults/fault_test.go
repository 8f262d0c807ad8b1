package faults

import (
	"testing"
	"time"

	"imroute/testdata/kit/tier"
)

// stall is the time that a busy machine may add to a recovery of real processes. The tests TestFailoverOf… in
// node/internal/test/e2e/membertest assert the promised times themselves, in virtual time.
const stall = 20 * time.Second

func checkRecovery(t *testing.T, f Fault, took time.Duration, ti Timings) {
	t.Helper()
	if f.Bound != nil && took > f.Bound(ti)+stall {
		t.Errorf("%s: recovered after %v, promised within %v", f.Name, took, f.Bound(ti))
	}
}

// forBusyMachine replaces FastTimings, which would cause constant elections there.
func forBusyMachine(f Fault) Fault {
	switch {
	case f.Orderly: // here even one election would break the promise
		f.Options.Timings, f.Load.Timeout = PatientTimings(), 30*time.Second
	case f.Options.Timings == (Timings{}):
		f.Options.Timings = CalmTimings()
	}
	return f
}

func faultNamed(t *testing.T, name string) Fault {
	t.Helper()
	for _, f := range Faults() {
		if f.Name == name {
			return f
		}
	}
	t.Fatalf("there is no fault %q", name)
	return Fault{}
}

// underLoad starts a cluster and a workload with the options of the first fault. Then it causes
// the faults in turn and runs the checkers.
func underLoad(t *testing.T, faults ...string) {
	t.Helper()
	tier.Long(t, "real processes take seconds")
	first := forBusyMachine(faultNamed(t, faults[0]))
	if first.Skip != nil {
		if why := first.Skip(); why != "" {
			t.Skip(why)
		}
	}
	c := Start(t, first.Options)
	w := c.Load(t, first.Load)
	for _, name := range faults {
		f := faultNamed(t, name)
		checkRecovery(t, f, w.Inject(t, f), c.Timings)
	}
	w.Finish(t)
	c.AwaitAgreement(t, startWait)
}

func TestKill(t *testing.T) {
	underLoad(t, "kill -9 a follower", "kill -9 the leader", "kill -9 a follower, restarted at once")
}

func TestLeaderLeaves(t *testing.T) {
	underLoad(t, "the leader leaves", "leadership handed over")
}

func TestDiskFull(t *testing.T) {
	underLoad(t, "a follower's disk is full")
}

func TestPause(t *testing.T) {
	underLoad(t, "SIGSTOP the leader, 0.5 × lease", "SIGSTOP a follower, 1 × lease", "SIGSTOP the leader, 1 × lease")
}

func TestLongPause(t *testing.T) {
	underLoad(t, "SIGSTOP the leader, 3 × lease")
}

func TestPartition(t *testing.T) {
	underLoad(t, "a follower cut off", "the leader is not heard", "a follower does not hear")
}

func TestLoss(t *testing.T) {
	underLoad(t, "10 % of packets lost", "packets overtake each other, up to 30 ms")
}

func TestKillUnderMQTT(t *testing.T) {
	underLoad(t, "MQTT: kill -9 the writer")
}
