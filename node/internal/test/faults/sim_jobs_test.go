package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"imroute/node"
	"imroute/testdata/kit/tier"
)

// TestJobsUnderFaults has the random faults of TestSimulation, which include changes of the store's writer. Nodes and a
// guest do the jobs. The flag -size sets the virtual seconds under faults (default 20).
//
// The same checker runs on real processes: see programFaults.
func TestJobsUnderFaults(t *testing.T) {
	tier.Long(t, "simulates a cluster under load")
	withPrograms(t, func(t *testing.T, r *programRig) {
		var declarations, senders sync.WaitGroup
		defer declarations.Wait()
		length := time.Duration(sizeOr(20)) * time.Second
		finishing, finish := context.WithTimeout(r.ctx, length+jobsWait)
		defer finish()
		checker := newJobs(r.c)
		r.opened = func(n *node.Node) {
			declarations.Go(func() { _ = n.Declare(finishing, checker.kind()) }) // the node may end first
		}
		for i := range r.nodes {
			r.opened(r.node(i))
		}
		sender := r.guest(0, 1, 2)
		r.ok(r.guest(0, 1, 2).Declare(r.ctx, checker.kind()))

		ctx, stop := context.WithTimeout(finishing, length)
		defer stop()
		for i := range 4 {
			senders.Go(func() { checker.send(ctx, finishing, sender, fmt.Sprint(jobPrefix, i)) })
		}
		until := time.Now().Add(length)
		senders.Go(func() { // to the cluster, a pause of the guests' machine looks like this
			for random := rand.New(rand.NewPCG(r.seed, 9)); r.passes(r.upTo(random, 4), until); r.net.Plug(guestHost) {
				r.note("the guests fall silent")
				r.net.Unplug(guestHost)
				time.Sleep(r.upTo(random, 1.5))
			}
		})
		r.torment(length)
		r.awaitWhole()
		senders.Wait()
		if wrong := checker.violations(); len(wrong) > 0 {
			t.Error(wrong)
		}
		t.Logf("jobs: %v", checker.settled)
	})
}
