package faults

import (
	"context"
	"fmt"
	"log/slog"
	"os/exec"
	"sync"
	"testing"

	"imroute/node/guest"
	"imroute/testdata/kit/child"
)

// upgradeCounters count in the state of ids during an upgrade. A program of the last release holds half of them, and one
// of this version the others. Each has a counter for requests with keys, one for those without, and one for stored jobs.
// The counts are exact, so they show a lost commit or job as well as a duplicate.
type upgradeCounters struct {
	c       *Cluster
	caller  *guest.Guest
	checker commits
	stop    context.CancelFunc
	callers sync.WaitGroup
	jobs    [len(counterKinds)]int // how many were stored; set when the callers end
}

var counterKinds = [...]string{"released", "committed"}

// startUpgradeCounters runs the binary of testdata/released_counters.go. The workload's programs declare committingKind.
func startUpgradeCounters(t *testing.T, c *Cluster, released string) *upgradeCounters {
	var join []string
	for _, n := range c.Nodes {
		join = append(join, n.mesh)
	}
	cmd := exec.CommandContext(t.Context(), released, append([]string{programsCluster, programsSecret}, join...)...)
	cmd.Stderr, cmd.SysProcAttr = t.Output(), child.Attr()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // killed with the test's context

	starting, cancel := context.WithTimeout(t.Context(), startWait)
	defer cancel()
	caller, err := guest.Start(starting, guest.Config{Join: join, Cluster: programsCluster, Secret: programsSecret}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	u := &upgradeCounters{c: c, caller: caller, stop: stop}
	t.Cleanup(func() {
		u.callers.Wait()
		caller.Close()
	})
	for i, kind := range counterKinds {
		u.callers.Go(func() { u.checker.withKeys(ctx, kind+"-keys", incrementBy(caller, kind+"-keys")) })
		u.callers.Go(func() { u.checker.withoutKeys(ctx, kind+"-keyless", incrementBy(caller, kind+"-keyless")) })
		u.callers.Go(func() { u.jobs[i] = u.checker.stored(ctx, t.Context(), caller, kind+jobsSuffix) })
	}
	u.awaitProgress(t)
	return u
}

// awaitProgress waits until each counter answers again.
func (u *upgradeCounters) awaitProgress(t *testing.T) {
	t.Helper()
	for _, kind := range counterKinds {
		for _, id := range []string{kind + "-keys", kind + "-keyless", kind + jobsSuffix} {
			before := u.checker.progress(id)
			u.c.Await(t, "a further count of "+id, startWait, func(context.Context) error {
				if u.checker.progress(id) == before {
					return fmt.Errorf("it has answered %d calls; violations: %v", before, u.checker.violations())
				}
				return nil
			})
		}
	}
}

// finish checks that each stored job was counted once.
func (u *upgradeCounters) finish(t *testing.T) {
	t.Helper()
	u.stop()
	u.callers.Wait()
	for i, kind := range counterKinds {
		u.c.changes.Add(changesOfJob * int64(u.jobs[i]))
		u.c.Await(t, "the count of "+kind+jobsSuffix, startWait, func(ctx context.Context) error {
			got, err := requestCount(ctx, u.caller, kind+jobsSuffix, []byte("read"))
			if err == nil && got != u.jobs[i] {
				err = fmt.Errorf("it is %d after %d jobs", got, u.jobs[i])
			}
			return err
		})
	}
	for _, v := range u.checker.violations() {
		t.Errorf("violation (seed %d): %s", u.c.Seed, v)
	}
	t.Logf("replies of the counters: %v; their stored jobs: %v", u.checker.answered, u.jobs)
}
