package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
)

var errBank = errors.New("the bank is down")

// awaitFailed waits for the operator's list, in which each message is its id, its state and its attempts.
func (s *site) awaitFailed(want ...string) {
	s.T.Helper()
	api := s.API(s.nodes[0])
	s.Until("the failed messages", func() error {
		page, err := api.FailedMessages(s.Ctx, admin.FailedSelection{}, "", 100)
		var got []string
		for _, m := range page.Messages {
			got = append(got, fmt.Sprint(m.Client, " ", m.State, " ", m.Attempts))
		}
		if err == nil && !slices.Equal(got, want) {
			err = fmt.Errorf("they are %q, want %q", got, want)
		}
		return err
	})
}

func TestOutageKeepsTheOrderOfJobs(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const failures = 10
		log := &commandLog{site: s}
		s.Must(s.nodes[1].Declare(s.Ctx, log.plainKind(func(m node.Message) {
			if string(m.Payload) == "charge" && m.Attempt <= failures {
				m.Refuse(errBank)
			}
		})))
		s.storeWithKeys("job-1", "charge", "refund")
		time.Sleep(150 * time.Second)
		log.wants(slices.Repeat([]string{"charge"}, 9)...)
		s.AwaitHealthy(s.nodes[0])
		time.Sleep(time.Minute)
		s.AwaitProblem(s.nodes[0], `"job-1" has had 10 attempts: the bank is down`)
		s.awaitStatus("job-1", "refund", jobWaiting)
		time.Sleep(40 * time.Second)
		log.wants(append(slices.Repeat([]string{"charge"}, failures+1), "refund")...)
		s.AwaitHealthy(s.nodes[0])
	})
}

func TestHandlerDecidesAboutFailedJob(t *testing.T) {
	withLeaving(t, func(s *site, _ *runLog, instance hold.Instance) {
		const pause = 20 * time.Second
		log, began := &commandLog{site: s}, make(chan time.Time, 2)
		s.Must(instance.Declare(s.Ctx, log.kind(func(m node.Message) {
			switch string(m.Payload) {
			case "never":
				m.Refuse(fmt.Errorf("charging: %w", client.Permanent(errBank)))
			case "later":
				if began <- time.Now(); m.Attempt == 1 {
					m.Refuse(client.RetryAfter(pause, errBank))
				}
			}
		})))
		s.storeWithKeys("job-1", "never", "later", "last")
		s.awaitFailed("job-1 set_aside 1", "job-1 retrying 1")
		s.awaitStatus("job-1", "never", client.MessageStatus{State: client.MessageFailed, Attempts: 1, Error: "charging: the bank is down"})
		log.wants("never", "later", "later", "last")
		first := <-began
		if took := (<-began).Sub(first); took < pause-time.Second || took > pause+time.Second {
			s.T.Errorf("the second attempt has come after %v", took)
		}
	})
}

func TestOperatorDecidesAboutFailingJob(t *testing.T) {
	for name, idle := range map[string]time.Duration{"held": time.Hour, "released": time.Second} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(_ *testing.T, s *site) {
				log, api := &commandLog{site: s}, s.API(s.nodes[0])
				kind := log.kind(func(m node.Message) {
					if string(m.Payload) != "good" {
						m.Refuse(client.RetryAfter(time.Hour, errBank))
					}
				})
				kind.Idle = idle
				s.Must(s.nodes[1].Declare(s.Ctx, kind))
				s.storeWithKeys("job-1", "bad")
				s.Dial("ann", s.nodes[0]).Stores(client.ToClient("job-1"), "bad chat")
				s.storeWithKeys("job-1", "good")
				for range 2 {
					s.awaitFailed("job-1 retrying 1")
					time.Sleep(5 * time.Second)
					_, err := api.RetryFailed(s.Ctx, admin.FailedSelection{Client: "job-1"})
					s.Must(err)
					s.awaitFailed("job-1 retrying 2")
					time.Sleep(5 * time.Second)
					_, err = api.DiscardFailed(s.Ctx, admin.FailedSelection{Client: "job-1"})
					s.Must(err)
				}
				log.wantsOnly("bad", "bad", "bad chat", "bad chat", "good")
				s.awaitStatus("job-1", "bad", client.MessageStatus{State: client.MessageFailed, Attempts: 2, Error: errBank.Error()})
				s.awaitFailed()
			})
		})
	}
}

func TestMoveUsesNoAttempt(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log, attempts := &commandLog{site: s}, make(chan int, 4)
		old := s.hold(s.guestAt(s.nodes[1]), "printer", log.handler(func(m node.Message) {
			<-m.Context().Done()
			m.Refuse(client.Permanent(m.Context().Err()))
		}))
		s.storeWithKeys("printer", "page")
		log.await(1)
		s.hold(s.nodes[2], "printer", log.handler(func(m node.Message) { attempts <- m.Attempt }))
		<-old.Context().Done()
		s.awaitStatus("printer", "page", jobDone)
		if attempt := <-attempts; attempt != 1 {
			t.Errorf("the next holder has made attempt %d", attempt)
		}
	})
}

func TestJobThatKillsItsProcessBlocksOnlyItsID(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		s := &site{c, c.Start(3)}
		innocent, poison, worker := &commandLog{site: s}, &commandLog{site: s}, s.nodes[2]
		var deaths atomic.Int32
		var fixed atomic.Bool
		kind := (&commandLog{site: s}).kind(func(m node.Message) {
			log, text := poison, string(m.Payload)
			if strings.HasPrefix(text, "innocent") {
				log = innocent
			}
			log.handler(nil).Message(m)
			if deaths.Load() == 0 || log == poison && !fixed.Load() {
				<-m.Context().Done()
			}
		})
		s.addKind()
		s.storeWithKeys("job-0", "poison", "later")
		for i := range 3 {
			s.storeWithKeys(fmt.Sprint("job-", i+1), fmt.Sprint("innocent ", i))
		}
		s.Must(worker.Declare(s.Ctx, kind))
		innocent.await(3)
		for attempt := 1; attempt <= 4; attempt++ { // one death in company, and three alone
			poison.await(attempt)
			s.AwaitRedundancy(t)
			s.Kill(worker)
			deaths.Add(1)
			worker = s.StartNode(s.Again(worker.Name(), worker.Addrs()))
			s.Must(worker.Declare(s.Ctx, kind))
		}
		s.nodes[2] = worker
		for i := range 3 {
			s.awaitStatus(fmt.Sprint("job-", i+1), fmt.Sprint("innocent ", i), jobDone)
		}
		s.awaitFailed("job-0 blocked 4")
		s.AwaitProblem(s.nodes[0], "ids wait for an operator")
		time.Sleep(30 * time.Second)
		poison.wants("poison", "poison", "poison", "poison")

		fixed.Store(true)
		_, err := s.API(s.nodes[0]).RetryFailed(s.Ctx, admin.FailedSelection{Client: "job-0"})
		s.Must(err)
		poison.wants("poison", "poison", "poison", "poison", "poison", "later")
		s.awaitFailed()
	})
}

// A failed alarm waits for an hour, and so does the job behind it.
func TestFailedAlarmCanBeRemovedOrReplaced(t *testing.T) {
	for _, change := range []string{"removed by a sender", "removed by a commit", "replaced by a commit"} {
		t.Run(change, func(t *testing.T) {
			withSite(t, func(t *testing.T, s *site) {
				log, n, self := &commandLog{site: s}, s.nodes[0], client.ToClient("job-1")
				s.Must(s.nodes[1].Declare(s.Ctx, node.Kind{Pattern: "job-*", Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
					_, err := h.Load(ctx)
					return log.handler(func(m node.Message) {
						switch string(m.Payload) {
						case "alarm":
							m.Refuse(client.RetryAfter(time.Hour, errBank))
						case "removed by a commit":
							_ = h.Commit(m, nil, nil, node.Outgoing{To: self, Options: []client.SendOption{client.Unschedule("k")}})
						case "replaced by a commit":
							later := client.Schedule("k", m.Now().Add(time.Hour))
							_ = h.Commit(m, nil, nil, node.Outgoing{To: self, Payload: []byte("later"), Options: []client.SendOption{later}})
						}
					}), err
				}}))
				_, err := n.Send(s.Ctx, "job-1", []byte("alarm"), client.Schedule("k", time.Now()))
				s.Must(err)
				s.awaitFailed("job-1 retrying 1")
				s.storeWithKeys("job-1", "next")
				time.Sleep(time.Second) // an attempt is listed from its start, and its failure follows
				if change == "removed by a sender" {
					result, err := n.Send(s.Ctx, "job-1", nil, client.Unschedule("k"))
					if err != nil || result.Count != 1 {
						t.Fatalf("the removal: %+v, %v", result, err)
					}
					log.wantsOnly("alarm", "next")
				} else {
					_, err = n.Request(s.Ctx, self, []byte(change))
					s.Must(err)
					log.wantsOnly("alarm", change, "next")
				}
				s.awaitFailed()
			})
		})
	}
}

func TestDiscardedJobIsNotCommitted(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		running, discarded, committed := make(chan struct{}), make(chan struct{}), make(chan error, 1)
		s.Must(s.nodes[1].Declare(s.Ctx, node.Kind{Pattern: "job-*", Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
			_, err := h.Load(ctx)
			return node.Handler{Message: func(m node.Message) {
				if m.Attempt == 1 {
					m.Refuse(errBank)
					return
				}
				close(running)
				<-discarded
				committed <- h.Commit(m, []byte("paid"), nil)
			}}, err
		}}))
		s.storeWithKeys("job-1", "pay")
		<-running
		_, err := s.API(s.nodes[0]).DiscardFailed(s.Ctx, admin.FailedSelection{Client: "job-1"})
		close(discarded)
		if s.Must(err); <-committed == nil {
			t.Error("the commit has succeeded, and the job's status says that it has failed")
		}
	})
}

func TestExportHasTheJobsThatAreNotDone(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.Must(s.nodes[1].Declare(s.Ctx, (&commandLog{site: s}).kind(func(m node.Message) {
			switch string(m.Payload) {
			case "set aside":
				m.Refuse(client.Permanent(errBank))
			case "failing":
				m.Refuse(client.RetryAfter(time.Hour, errBank))
			}
		})))
		want := []string{"set aside", "failing"}
		for i := range 20 { // more than a page
			want = append(want, fmt.Sprint("waiting ", i))
		}
		s.storeWithKeys("job-1", append([]string{"done"}, want...)...)
		s.Dial("ann", s.nodes[0]).Stores(client.ToClient("job-1"), "chat")
		s.awaitFailed("job-1 set_aside 1", "job-1 retrying 1")
		var jobs []string
		s.Must(s.nodes[0].Parts().ExportUser(s.Ctx, wire.ClientID{ID: "job-1"}, func(line admin.ExportLine) error {
			if line.Type == admin.ExportTypeJob {
				jobs = append(jobs, *line.Message.Payload)
			}
			return nil
		}))
		if !slices.Equal(jobs, append(want, "chat")) {
			t.Errorf("the export has %q", jobs)
		}
	})
}
