package faults

import (
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/internal/base/clock"
	"imroute/testdata/kit/tier"
)

// TestJobsUnderFaults follows jobs through orderly moves, and then through the random faults of TestSimulation. A retention
// rule deletes their conversations all the time. Nodes and guests do the jobs. The flag -size sets the virtual seconds under
// faults (default 30).
//
// The same checker runs on real processes: see programFaults.
func TestJobsUnderFaults(t *testing.T) {
	tier.Long(t, "simulates a cluster under load")
	withPrograms(t, func(t *testing.T, r *programRig) {
		finishing, finish := context.WithCancel(r.ctx)
		s := &jobScenario{programRig: r, checker: newJobs(r.c), finishing: finishing}
		s.checker.start = r.began
		var senders sync.WaitGroup
		defer senders.Wait()
		defer s.tasks.Wait()
		defer finish()
		s.checker.alone = true
		s.checker.setOrderly(true)
		s.startPrograms()

		ctx, stop := context.WithCancel(finishing)
		defer stop()
		program := r.guest(0, 1, 2)
		r.c.Await(t, "a holder of "+heldWithSync, startWait, func(ctx context.Context) error {
			_, err := program.Request(ctx, client.ToClient(heldWithSync), []byte(askForState))
			return err
		})
		for _, id := range jobIDs {
			sender := s.checker.newSender(t, program, id)
			senders.Go(func() { sender.run(ctx, finishing) })
		}
		s.tasks.Go(func() { s.checker.operate(finishing) })
		s.tasks.Go(s.keepDeleting)

		s.moveInOrder()
		s.checker.setOrderly(false)
		s.causeFaults(time.Duration(sizeOr(30)) * time.Second)
		stop()
		defer time.AfterFunc(jobsWait, finish).Stop()
		senders.Wait()
		for _, v := range s.checker.violations() {
			t.Error(v)
		}
		if t.Failed() {
			t.Log(strings.Join(r.story, "\n"))
		}
		t.Logf("jobs: %v", s.checker.seen)
	})
}

// jobScenario has the programs of TestJobsUnderFaults.
type jobScenario struct {
	*programRig

	checker   *jobs
	finishing context.Context // ends the tasks
	tasks     sync.WaitGroup
	worker    *guest.Guest
}

func (s *jobScenario) startPrograms() {
	s.deploy()
	s.opened = func(n *node.Node) {
		s.tasks.Go(func() {
			if s.checker.declare(s.finishing, n) == nil { // the node may end first
				s.checker.keepHolding(s.finishing, n)
			}
		})
	}
	for i := range s.nodes {
		s.opened(s.node(i))
	}
}

// deploy starts a guest that takes its share of the ids, and stops the former one.
func (s *jobScenario) deploy() {
	s.note("deploy a guest")
	former, next := s.worker, s.guest(0, 1, 2)
	s.ok(s.checker.declare(s.ctx, next))
	s.tasks.Go(func() { s.checker.keepHolding(s.finishing, next) })
	if s.worker = next; former != nil {
		ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
		defer cancel()
		s.ok(former.Stop(ctx))
	}
}

// keepDeleting changes the retention rule every second, because the writer applies only a new rule at once.
func (s *jobScenario) keepDeleting() {
	for turn := uint32(0); clock.Sleep(s.finishing, time.Second); turn++ {
		err := s.checker.asOperator(s.finishing, func(ctx context.Context, c *admin.Client) error {
			return c.SetStoreRule(ctx, admin.StoreRule{AgeSeconds: 1 + turn%2, Count: 1})
		})
		if err == nil {
			s.checker.count("retention rules")
		}
	}
}

// moveInOrder makes each kind of orderly move once.
func (s *jobScenario) moveInOrder() {
	random := rand.New(rand.NewPCG(s.seed, 10))
	moves := []func(){s.deploy, s.restartWriter, func() { s.drainAndRebalance(s.nodes[random.IntN(len(s.nodes))]) }}
	for _, i := range random.Perm(len(moves)) {
		time.Sleep(time.Second + s.upTo(random, 1))
		moves[i]()
	}
	time.Sleep(s.c.Timings.Lease) // for the repeats that the last move may cause
}

func (s *jobScenario) restartWriter() {
	n := s.writer()
	s.note("%s, the writer, gives up its ids", n.label())
	ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
	defer cancel()
	n.expecting.Store(true)
	s.ok(n.n.Stop(ctx))
	n.stop()
	s.awaitWhole()
}

func (s *jobScenario) drainAndRebalance(n *simNode) {
	s.ok(s.ask(n, "drain", func(ctx context.Context, c *admin.Client) error {
		_, err := c.DrainWithin(ctx, n.name, time.Minute)
		return err
	}))
	time.Sleep(longJob)
	s.ok(s.ask(n, "cancel the drain", func(ctx context.Context, c *admin.Client) error {
		_, err := c.Drain(ctx, n.name, true)
		return err
	}))
	s.awaitWhole()
	s.ok(s.ask(n, "rebalance", func(ctx context.Context, c *admin.Client) error {
		_, err := c.Rebalance(ctx, 0)
		return err
	}))
}

func (s *jobScenario) causeFaults(length time.Duration) {
	until := time.Now().Add(length)
	var pauses sync.WaitGroup
	pauses.Go(func() { // to the cluster, a pause of the guests' machine looks like this
		for random := rand.New(rand.NewPCG(s.seed, 9)); s.passes(s.upTo(random, 4), until); s.net.Plug(guestHost) {
			s.note("the guests fall silent")
			s.net.Unplug(guestHost)
			time.Sleep(s.upTo(random, 1.5))
		}
	})
	s.torment(length)
	pauses.Wait()
	s.awaitWhole()
}
