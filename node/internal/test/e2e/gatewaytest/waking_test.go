package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
)

// kind returns the kind "job-*", whose ids log each message and then call after, unless that is nil.
func (l *commandLog) kind(after func(node.Message)) node.Kind {
	return node.Kind{Pattern: "job-*", Sync: &node.Sync{}, Open: func(context.Context, *node.Held) (node.Handler, error) {
		return node.Handler{Message: l.handler(after).Message}, nil
	}}
}

// storeForEach stores one message for each of so many jobs.
func (s *site) storeForEach(jobs int) {
	errs := make([]error, jobs)
	var all sync.WaitGroup
	for i := range jobs {
		all.Go(func() { _, errs[i] = s.nodes[0].Send(s.Ctx, fmt.Sprint("job-", i), nil, client.Keep(), storeTimeout) })
	}
	all.Wait()
	s.Must(errs...)
}

func TestStoredMessageOpensItsID(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log := &commandLog{site: s}
		s.store(s.nodes[0], "job-1", "before the first instance")
		s.store(s.nodes[0], "other-1", "of no kind")
		first := s.guestAt(s.nodes[1])
		s.Must(first.Declare(s.Ctx, log.kind(nil)))
		log.await(1)
		s.store(s.nodes[0], "job-2", "with an instance")
		log.await(2)

		member := s.hold(s.nodes[0], "job-3", node.Handler{})
		s.Must(member.JoinForGood(s.Ctx, "all"), member.Release())
		_, err := s.shops()[0].SendTo(s.Ctx, client.ToGroup("all"), []byte("to a group"), client.Keep())
		s.Must(err)
		log.await(3)

		first.Close()
		s.store(s.nodes[0], "job-2", "without an instance")
		time.Sleep(5 * time.Second)
		s.Must(s.nodes[2].Declare(s.Ctx, log.kind(nil)))
		log.wants("before the first instance", "with an instance", "to a group", "without an instance")
		time.Sleep(5 * time.Second)
		s.AwaitNoRoute(s.nodes[0], "job-1") // nothing waits for it
	})
}

func TestIDIsOpenedAgainAfterItsNodeHasDied(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.store(s.nodes[0], "job-1", "1", "2")
		s.AwaitRedundancy(t)
		log, attempts := &commandLog{site: s}, make(chan int, 2)
		s.Must(s.nodes[0].Declare(s.Ctx, log.kind(func(m node.Message) { <-m.Context().Done() })))
		log.wants("1")
		time.Sleep(2 * time.Second) // the writer's position passes both messages
		s.Must(s.nodes[1].Declare(s.Ctx, log.kind(func(m node.Message) { attempts <- m.Attempt })))
		s.Kill(s.nodes[0])
		log.wants("1", "1", "2")
		if first, second := <-attempts, <-attempts; first != 2 || second != 1 {
			t.Errorf("the attempts are %d and %d", first, second)
		}
	})
}

func TestBacklogForMoreIDsThanTheLimit(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log := &commandLog{site: s}
		s.storeForEach(100)
		kind := log.kind(nil)
		kind.Limit = 20
		began := time.Now()
		s.Must(s.nodes[1].Declare(s.Ctx, kind))
		log.await(100)
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("the backlog took %v", took)
		}
		s.ask("job-of-a-caller", "request")
	})
}

func TestKindThatCannotOpenIsTriedSlowly(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const jobs = 300
		log := &commandLog{site: s}
		s.storeForEach(jobs)
		var opens atomic.Int64
		broken := log.kind(nil)
		broken.Open = func(context.Context, *node.Held) (node.Handler, error) {
			opens.Add(1)
			return node.Handler{}, errors.New("no database")
		}
		instance := s.guestAt(s.nodes[1])
		s.Must(instance.Declare(s.Ctx, broken))
		time.Sleep(10 * time.Second)
		if n := opens.Load(); n < 64 || n > 2*64+10*10 {
			t.Errorf("Open was called %d times in 10 s", n)
		}
		s.AwaitProblem(s.nodes[0], "no database")

		instance.Close()
		s.Must(s.nodes[2].Declare(s.Ctx, log.kind(nil)))
		log.await(jobs)
		s.AwaitHealthy(s.nodes[0])
	})
}

func TestIDQueuesItsOwnNextStep(t *testing.T) {
	for _, placement := range []string{"node", "guest"} {
		t.Run(placement, func(t *testing.T) {
			withSite(t, func(t *testing.T, s *site) {
				var worker node.Instance = s.nodes[1]
				if placement == "guest" {
					worker = s.guestAt(s.nodes[1])
				}
				s.queueOwnSteps(worker)
			})
		})
	}
}

// queueOwnSteps lets an id store one job while it opens, and another one in its handler.
func (s *site) queueOwnSteps(worker node.Instance) {
	handled := make(chan string, 8)
	open := func(ctx context.Context, h *node.Held) (node.Handler, error) {
		_, err := h.Send(ctx, h.ID().ID, []byte("opened"), client.KeepOnce("opened"))
		return node.Handler{Message: func(m node.Message) {
			if handled <- string(m.Payload); string(m.Payload) != "first" {
				return
			}
			if _, err := h.Send(m.Context(), h.ID().ID, []byte("next"), client.KeepOnce("next")); err != nil {
				m.Refuse(err)
			}
		}}, err
	}
	s.Must(worker.Declare(s.Ctx, node.Kind{Pattern: "steps-*", Sync: &node.Sync{}, Open: open}))
	_, err := worker.Send(s.Ctx, "steps-1", []byte("first"), client.KeepOnce("first"))
	s.Must(err)
	for _, want := range []string{"first", "opened", "next"} {
		select {
		case got := <-handled:
			if got != want {
				s.T.Errorf("the job %s has run, want %s", got, want)
			}
		case <-time.After(time.Minute):
			s.T.Fatalf("the job %s has not run", want)
		}
	}
}
