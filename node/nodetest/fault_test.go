package nodetest

import (
	"testing"
	"time"
)

// slowness is the allowed factor between measured and promised recovery time in these tests.
// They run on busy machines under the race detector, so they only detect a missing recovery.
// TestFaultMatrix checks the promised times.
const slowness = 20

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
	if testing.Short() {
		t.Skip("real processes take seconds")
	}
	first := faultNamed(t, faults[0])
	if first.Skip != nil {
		if why := first.Skip(); why != "" {
			t.Skip(why)
		}
	}
	switch { // on a busy machine, FastTimings would cause constant elections
	case first.Orderly: // here even one election would break the promise
		first.Options.Timings, first.Load.Timeout = PatientTimings(), 30*time.Second
	case first.Options.Timings == (Timings{}):
		first.Options.Timings = CalmTimings()
	}
	c := Start(t, first.Options)
	w := c.Load(t, first.Load)
	for _, name := range faults {
		f := faultNamed(t, name)
		took := w.Inject(t, f)
		if f.Bound != nil && took > slowness*f.Bound(c.Timings) {
			t.Errorf("%s: recovered after %v, promised within %v", name, took, f.Bound(c.Timings))
		}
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
