package faults

import (
	"context"
	"fmt"
	"testing"
	"time"

	"imroute/node/internal/test/kit/release"
	"imroute/raftfsm"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

// A cluster of the last release is upgraded node by node while clients of both releases send, and
// store, messages, and programs of both commit states and work through stored jobs. One node also goes
// back for a while. Then the feature level is raised as far as it can be, and all nodes restart once more.
func TestRollingUpgrade(t *testing.T) {
	tier.CI(t, "runs the last release")
	old := release.Binary(t, release.Last)
	program := release.Program(t, release.Last, "testdata/released_counters.go")
	t.Run("built-in store", func(t *testing.T) { rollingUpgrade(t, old, program) })
	t.Run("PostgreSQL", func(t *testing.T) { rollingUpgrade(t, old, program, "--store", pgrig.Start(t).URL("imroute")) })
}

func rollingUpgrade(t *testing.T, old, oldProgram string, args ...string) {
	current := Binary(t)
	c := Start(t, Options{Binary: old, Timings: CalmTimings(), MQTT: true, BySecret: true, Args: args})
	load := LoadOptions{Clients: 6, Writers: 2, Programs: 2, jobsLater: true, MQTT: true, Pause: 50 * time.Millisecond, Timeout: 5 * time.Second}
	if raceEnabled {
		// Pebble then records a stack trace for each read from a file, and a restart moves all rows into
		// files. Under the full load, reads of the store would time out for as long as the load lasts.
		load.Pause, load.Lookers, load.sparse = 250*time.Millisecond, len(c.Nodes), true
	}
	w := c.Load(t, load)
	clients := startOldClients(t, c, old)
	counters := startUpgradeCounters(t, c, oldProgram)
	step := func(name string, do func()) {
		w.Inject(t, Fault{Name: name, Do: func(testing.TB, *Cluster) time.Duration {
			do()
			return Now()
		}})
		clients.awaitProgress(t)
		counters.awaitProgress(t)
	}
	restart := func(n *Node, binary, version string) {
		step(n.Name+" restarts with "+version, func() {
			n.Stop(t)
			n.binary = binary
			n.comeBack(t)
		})
	}

	// The leader comes first and is asked to lead again: new code then leads old followers.
	first := c.Leader(t)
	restart(first, current, "this version")
	step("the new node leads", func() {
		c.Await(t, first.Name+" to lead", startWait, func(ctx context.Context) error {
			_, err := first.admin.TransferLeadership(ctx, first.Name)
			return err
		})
	})
	c.AwaitAgreement(t, startWait)
	restart(first, old, "the last release")
	for _, n := range c.Nodes {
		restart(n, current, "this version")
	}
	step("cluster upgrade", func() {
		c.Await(t, "the feature level to rise", startWait, func(ctx context.Context) error {
			u, err := c.Nodes[0].admin.RaiseFeatureLevel(ctx)
			if err == nil && u.Level != raftfsm.MaxFeatureLevel {
				err = fmt.Errorf("%+v", u)
			}
			return err
		})
	})
	w.runJobs(t)
	for _, n := range c.Nodes {
		restart(n, current, "this version")
	}

	clients.finish(t)
	counters.finish(t)
	c.AwaitAgreement(t, startWait)
	w.Finish(t)
}
