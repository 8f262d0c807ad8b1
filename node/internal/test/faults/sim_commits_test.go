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

// TestCommitsUnderFaults has the random faults of TestSimulation, which include changes of the store's writer. Nodes and
// a guest hold the counters. The flag -size sets the virtual seconds under faults (default 20).
//
// The same checker runs on real processes: see programFaults and TestExampleCounters.
func TestCommitsUnderFaults(t *testing.T) {
	tier.CI(t, "simulates a cluster under load")
	withPrograms(t, func(t *testing.T, r *programRig) {
		var tasks sync.WaitGroup
		defer tasks.Wait()
		finishing, finish := context.WithTimeout(r.ctx, time.Hour)
		defer finish()
		r.opened = func(n *node.Node) {
			tasks.Go(func() { _ = n.Declare(finishing, committingKind()) }) // the node may end first
			tasks.Go(func() { _ = n.Declare(finishing, sharingKind()) })
		}
		for i := range r.nodes {
			r.opened(r.node(i))
		}
		caller, holder := r.guest(0, 1, 2), r.guest(0, 1, 2)
		r.ok(holder.Declare(r.ctx, committingKind()))
		r.ok(holder.Declare(r.ctx, sharingKind()))

		var checker commits
		var callers sync.WaitGroup
		var ids []string
		ctx, stop := context.WithCancel(finishing)
		defer stop()
		for i := range 6 {
			id, check := fmt.Sprint("committed-", i), checker.withoutKeys
			if ids = append(ids, id); i%3 == 0 {
				check = checker.withKeys
			}
			callers.Go(func() { check(ctx, id, incrementBy(caller, id)) })
		}
		shared := []*sharedCommits{{from: caller, id: "shared-1"}, {from: caller, id: "shared-2"}}
		for _, counter := range shared {
			counter.call(ctx, finishing, &callers)
		}
		var stored int
		callers.Go(func() { stored = checker.stored(ctx, finishing, caller, "committed-stored") })

		length := time.Duration(sizeOr(20)) * time.Second
		until := time.Now().Add(length)
		callers.Go(func() { // to the cluster, a pause of the guests' machine looks like this
			for random := rand.New(rand.NewPCG(r.seed, 9)); r.passes(r.upTo(random, 4), until); r.net.Plug(guestHost) {
				r.note("the guests fall silent")
				r.net.Unplug(guestHost)
				time.Sleep(r.upTo(random, 1.5))
			}
		})
		r.torment(length)
		r.awaitWhole()
		for _, id := range ids {
			before := checker.progress(id)
			r.c.Await(t, "a further count of "+id, startWait, func(context.Context) error {
				if checker.progress(id) == before && !checker.hasFailed() {
					return fmt.Errorf("it has answered %d calls", before)
				}
				return nil
			})
		}
		stop()
		callers.Wait()
		r.c.Await(t, "the stored increments", startWait, func(ctx context.Context) error {
			got, err := requestCount(ctx, caller, "committed-stored", []byte("read"))
			if err == nil && got != stored {
				err = fmt.Errorf("%d of %d are counted", got, stored)
			}
			return err
		})
		wrong := checker.violations()
		for _, counter := range shared {
			var last int
			r.c.Await(t, "the count of "+counter.id, startWait, func(ctx context.Context) (err error) {
				last, err = counter.read(ctx)
				return err
			})
			wrong = append(wrong, counter.violations(last)...)
		}
		if len(wrong) > 0 {
			t.Error(wrong)
		}
		t.Logf("replies: %v", checker.answered)
	})
}
