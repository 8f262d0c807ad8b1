package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/store"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
	"imroute/raftfsm"
)

var (
	jobDone    = client.MessageStatus{State: client.MessageDone}
	jobWaiting = client.MessageStatus{State: client.MessageWaiting}
)

// plainKind is kind without Sync.
func (l *commandLog) plainKind(after func(node.Message)) node.Kind {
	kind := l.kind(after)
	kind.Sync = nil
	return kind
}

// wantsOnly is wants, and also gives a further message the time to come.
func (l *commandLog) wantsOnly(want ...string) {
	l.site.T.Helper()
	l.await(len(want))
	time.Sleep(5 * time.Second)
	l.wants(want...)
}

// addKind records the kind "job-*", which has no instance yet.
func (s *site) addKind() {
	s.T.Helper()
	_, err := s.API(s.nodes[0]).AddKind(s.Ctx, "job-*")
	s.Must(err)
}

func (s *site) storedBytes() (bytes uint64) {
	quotas, err := s.API(s.nodes[0]).StoreQuotas(s.Ctx)
	s.Must(err)
	for _, tenant := range quotas.Tenants {
		bytes += tenant.Bytes
	}
	return bytes
}

// Each id opens before its node has learned the position of its job.
func TestJobsOpenTheirIDsAtEachNode(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		log := &commandLog{site: s}
		for _, n := range s.nodes {
			s.Must(n.Declare(s.Ctx, log.kind(nil)))
		}
		for i := range 12 {
			s.store(s.nodes[0], fmt.Sprint("job-", i), "")
			log.await(i + 1)
		}
	})
}

func TestJobsOutlastRetention(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log, ann := &commandLog{site: s}, s.Dial("ann", s.nodes[0])
		s.addKind()
		s.store(s.nodes[0], "job-1", "a", "b")
		for _, text := range []string{"c", "d", "e"} {
			ann.Stores(client.ToClient("job-1"), text)
		}
		api := s.API(s.nodes[0])
		s.Must(api.SetStoreRule(s.Ctx, admin.StoreRule{Count: 1}))
		s.Until("the rule", func() error {
			page, err := api.Messages(s.Ctx, admin.ConversationRef{User: "ann", Kind: wire.ToUser, With: "job-1"}, admin.MessageQuery{})
			if err == nil && len(page.Messages) != 1 {
				err = fmt.Errorf("the chat has %d messages", len(page.Messages))
			}
			return err
		})
		s.Must(s.nodes[1].Declare(s.Ctx, log.kind(nil)))
		log.wantsOnly("a", "b", "c", "d", "e")
	})
}

func TestDoneJobsFreeTheirSpace(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const jobs, size = 20, 50_000
		log := &commandLog{site: s}
		s.addKind()
		for i := range jobs {
			_, err := s.nodes[0].Send(s.Ctx, "job-1", make([]byte, size), client.KeepOnce(strconv.Itoa(i)), storeTimeout)
			s.Must(err)
		}
		waiting := s.storedBytes()
		s.Must(s.nodes[1].Declare(s.Ctx, log.kind(nil)))
		s.awaitStatus("job-1", strconv.Itoa(jobs-1), jobDone)
		if done := s.storedBytes(); waiting < jobs*size || done > jobs*200 {
			t.Errorf("the jobs count %d bytes while they wait, and %d when they are done", waiting, done)
		}
	})
}

func TestDeletedSendersOfJobs(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		log := &commandLog{site: s}
		s.addKind()
		s.Must(s.nodes[0].Declare(s.Ctx, node.Kind{Pattern: "order-*", SelfHeld: true}))
		order := s.hold(s.nodes[0], "order-1", node.Handler{})
		s.Dial("ann", s.nodes[0]).Stores(client.ToClient("job-1"), "of a person")
		_, err := order.Send(s.Ctx, "job-1", []byte("refund"), client.KeepOnce("refund"), storeTimeout)
		s.Must(err, order.Release())
		for _, id := range []string{"ann", "order-1"} {
			_, err := s.API(s.nodes[0]).ForgetUser(s.Ctx, wire.ClientID{ID: id})
			s.Must(err)
		}
		s.Must(s.nodes[1].Declare(s.Ctx, log.kind(nil)))
		log.wantsOnly("refund")
	})
}

func TestKindWithoutSyncGetsJobs(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log := &commandLog{site: s}
		s.storeWithKeys("job-1", "before Declare")
		member := s.hold(s.nodes[0], "job-1", node.Handler{})
		s.Must(member.JoinForGood(s.Ctx, "all"), member.Release())
		kind := log.plainKind(nil)
		kind.Idle = 2 * time.Second
		s.Must(s.guestAt(s.nodes[1]).Declare(s.Ctx, kind))
		s.awaitStatus("job-1", "before Declare", jobDone)
		s.AwaitNoRoute(s.nodes[0], "job-1")

		t.Log("an alarm opens the id, and a message to its group does not")
		_, err := s.shops()[0].SendTo(s.Ctx, client.ToGroup("all"), []byte("to the group"), client.Keep())
		s.Must(err)
		_, err = s.nodes[0].Send(s.Ctx, "job-1", []byte("alarm"), client.Schedule("alarm", time.Now().Add(10*time.Second)))
		s.Must(err)
		log.wantsOnly("before Declare", "alarm")

		s.storeWithKeys("job-1", "handled")
		s.awaitStatus("job-1", "handled", jobDone)
		s.expect("cancelling a handled job", resultCode(s.nodes[0].CancelMessage(s.Ctx, "job-1", "handled")), wire.Refused)
		log.wantsOnly("before Declare", "alarm", "handled")
	})
}

func TestIDWithoutSyncReportsHandledJob(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			s.hold(holder, id, node.Handler{Message: func(node.Message) {}})
			s.storeWithKeys(id, id)
			s.awaitStatus(id, id, jobDone)
			s.expect("cancelling a handled job", resultCode(s.nodes[0].CancelMessage(s.Ctx, id, id)), wire.Refused)
		})
	})
}

// The id keeps its queue, so an alarm is still a job, and brings a Worker.
func TestIDThatHadSyncGetsEachMessageOnce(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		log := &commandLog{site: s}
		former := s.hold(s.nodes[0], "job-1", log.handler(nil))
		s.storeWithKeys("job-1", "with Sync")
		s.awaitStatus("job-1", "with Sync", jobDone)
		s.Must(former.Release())

		s.hold(s.nodes[0], "job-1", node.Handler{Message: log.handler(nil).Message})
		_, err := s.nodes[0].Send(s.Ctx, "job-1", []byte("alarm"), client.Schedule("alarm", time.Now()))
		s.Must(err)
		log.wants("with Sync", "alarm")
		s.storeWithKeys("job-1", "later")
		log.wantsOnly("with Sync", "alarm", "later")
	})
}

func TestMessagesHandledBeforeQueuesDoNotRunAgain(t *testing.T) {
	testcluster.Virtual(t, func(_ *testing.T, c *testcluster.Cluster) {
		old := c.Found("n1", func(cfg *node.Config) { cfg.FeatureLevel = raftfsm.ProgramFeatureLevel - 1 })
		s := &site{c, []*node.Node{old}}
		log := &commandLog{site: s}
		s.Must(old.Declare(s.Ctx, log.plainKind(nil)))
		_, err := old.Request(s.Ctx, client.ToClient("job-1"), []byte("open"), storeTimeout)
		s.Must(err)
		s.store(old, "job-1", "handled")
		log.wants("open", "handled")
		s.Stop(old)

		upgraded := s.StartNode(s.Again("n1", old.Addrs()))
		_, err = s.API(upgraded).RaiseFeatureLevel(s.Ctx)
		s.Must(err, upgraded.Declare(s.Ctx, log.plainKind(nil)))
		s.store(upgraded, "job-1", "new")
		log.wantsOnly("open", "handled", "new")
	})
}

func TestOldJobIsExpired(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		log := &commandLog{site: s}
		s.storeWithKeys("job-1", "old chat")
		s.addKind()
		s.storeWithKeys("job-1", "old")
		time.Sleep(20 * time.Second)
		s.storeWithKeys("job-1", "new")
		kind := log.kind(nil)
		kind.Sync.MaxAge = 15 * time.Second
		s.Must(s.guestAt(s.nodes[1]).Declare(s.Ctx, kind))
		s.awaitStatus("job-1", "new", jobDone)
		for _, key := range []string{"old chat", "old"} {
			s.awaitStatus("job-1", key, client.MessageStatus{State: client.MessageExpired})
		}
		log.wants("new")
	})
}

func TestDueAlarmIsReplaced(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log, proceed, rung := &commandLog{site: s}, make(chan struct{}), make(chan node.Message, 4)
		s.Must(s.guestAt(s.nodes[1]).Declare(s.Ctx, log.plainKind(func(m node.Message) {
			if string(m.Payload) != "slow" {
				rung <- m
				return
			}
			select {
			case <-proceed:
			case <-m.Context().Done():
			}
		})))
		send := func(text string, option client.SendOption) {
			_, err := s.nodes[0].Send(s.Ctx, "job-1", []byte(text), option)
			s.Must(err)
		}
		send("slow", client.Keep())
		log.await(1)
		send("replaced", client.Schedule("watchdog", time.Now()))
		send("removed", client.Schedule("reminder", time.Now()))
		time.Sleep(3 * time.Second) // both are in the queue
		due := time.Now().Add(3 * time.Second).Truncate(time.Millisecond)
		send("postponed", client.Schedule("watchdog", due))
		send("", client.Unschedule("reminder"))
		close(proceed)
		log.wantsOnly("slow", "postponed")
		if m := <-rung; m.ScheduleKey != "watchdog" || !m.Due.Equal(due) {
			t.Errorf("the alarm has the key %q, and was due at %v instead of %v", m.ScheduleKey, m.Due, due)
		}
	})
}

func TestJobsCauseNoEvents(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		hook := c.NewHook()
		s := &site{c, c.Start(1, func(cfg *node.Config) {
			cfg.Webhook = node.Webhook{URL: hook.URL, Secret: testcluster.HookSecret, Events: []string{webhook.Kept, webhook.Undeliverable}}
		})}
		s.addKind()
		s.Must(s.hold(s.nodes[0], "printer", (&commandLog{site: s}).handler(nil)).Release())
		ann := s.Dial("ann", s.nodes[0])
		for _, id := range []string{"job-1", "printer", "bob"} {
			s.store(s.nodes[0], id, "of a program")
			ann.Stores(client.ToClient(id), "of a person")
		}
		s.Until("the last push", func() error {
			if hook.Find(func(e webhook.Event) bool { return e.Event == webhook.Kept && e.Client == "bob" && e.From == "ann" }) == nil {
				return errors.New("there is none for bob")
			}
			return nil
		})
		for _, e := range hook.Find(func(e webhook.Event) bool { return e.Client != "bob" }) {
			t.Errorf("a job from %s to %s has caused the event %s", e.From, e.Client, e.Event)
		}
	})
}

// logEntriesOf returns how many entries the store's log gets during work.
func (s *site) logEntriesOf(work func()) int {
	index := func() int {
		time.Sleep(time.Second) // for writes that follow a handler
		answers, err := s.nodes[0].Parts().Coordinator.DoAll(s.Ctx, time.Minute, store.Op{Kind: store.Check})
		s.Must(err)
		return int(answers[0].Seq)
	}
	before := index()
	work()
	return index() - before - 1
}

func TestCommittedJobTakesTwoLogEntries(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const jobs, others = 200, 10 // the others open the id, and renew its reservation
		var committed atomic.Int64
		kind := node.Kind{Pattern: "job-*", Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
			_, err := h.Load(ctx)
			return node.Handler{Message: func(m node.Message) {
				if h.Commit(m, m.Payload, nil) == nil {
					committed.Add(1)
				}
			}}, err
		}}
		await := func(count int) {
			for committed.Load() < int64(count) {
				s.Must(s.Ctx.Err())
				time.Sleep(time.Millisecond)
			}
		}
		s.addKind()
		s.store(s.nodes[0], "somebody", "founds the store")
		backlog := s.logEntriesOf(func() {
			for range jobs {
				s.store(s.nodes[0], "job-1", "backlog")
			}
			s.Must(s.nodes[1].Declare(s.Ctx, kind))
			await(jobs)
		})
		singly := s.logEntriesOf(func() {
			for i := range jobs {
				s.store(s.nodes[0], "job-2", "singly")
				await(jobs + i + 1)
			}
		})
		t.Logf("%d jobs take %d entries as a backlog, and %d one at a time", jobs, backlog, singly)
		if min(backlog, singly) < jobs || max(backlog, singly) > 2*jobs+others {
			t.Error("want two for each job")
		}
	})
}
