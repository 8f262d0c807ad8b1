package gatewaytest

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
)

// storeWithKeys stores each text under itself as its key.
func (s *site) storeWithKeys(to string, texts ...string) {
	s.T.Helper()
	for _, text := range texts {
		_, err := s.nodes[0].Send(s.Ctx, to, []byte(text), client.KeepOnce(text), storeTimeout)
		s.Must(err)
	}
}

func (s *site) awaitStatus(to, key string, want client.MessageStatus) {
	s.T.Helper()
	s.Until("the status of "+key, func() error {
		got, err := s.nodes[2].MessageStatus(s.Ctx, to, key)
		if want.Seq = got.Seq; err == nil && got != want {
			err = fmt.Errorf("it is %+v", got)
		}
		return err
	})
}

func TestOperatorRetriesAndDiscards(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		api, log := s.API(s.nodes...), &commandLog{site: s}
		var fixed atomic.Bool
		kind := log.kind(func(m node.Message) {
			if !fixed.Load() && string(m.Payload) != "good" {
				m.Refuse(errors.New("no such order"))
			}
		})
		kind.Sync.MaxAttempts, kind.Idle = 2, 10*time.Second
		s.Must(s.nodes[1].Declare(s.Ctx, kind))
		s.storeWithKeys("job-1", "a", "b", "c")
		ann := s.Dial("ann", s.nodes[0])
		recalled := ann.Stores(client.ToClient("job-1"), "recalled")
		s.storeWithKeys("job-1", "good")
		want := []string{"a", "a", "b", "b", "c", "c", "recalled", "recalled", "good"}
		log.wants(want...)
		failed := client.MessageStatus{State: client.MessageFailed, Attempts: 2, Error: "no such order"}
		s.awaitStatus("job-1", "a", failed)
		s.awaitStatus("job-1", "good", client.MessageStatus{State: client.MessageDone})
		s.AwaitProblem(s.nodes[2], "are set aside: 4.")
		if got := s.Route(s.nodes[0], "job-1").Waiting; got == nil || *got != (admin.WaitingMessages{SetAside: 4}) {
			t.Errorf("the route counts %+v", got)
		}

		var listed []admin.FailedMessage
		for page := (admin.FailedMessages{}); listed == nil || page.Next != ""; listed = append(listed, page.Messages...) {
			var err error
			page, err = api.FailedMessages(s.Ctx, admin.FailedSelection{Prefix: new("job-")}, page.Next, 3)
			s.Must(err)
		}
		if len(listed) != 4 || listed[1].Client != "job-1" || listed[3].Conversation.Seq != recalled.Seq || listed[1].Error != failed.Error {
			t.Fatalf("the list is %+v", listed)
		}
		count := func(want admin.FailedCount) func(admin.FailedCount, error) {
			return func(got admin.FailedCount, err error) {
				t.Helper()
				if err != nil || got != want {
					t.Fatalf("%+v, %v; want %+v", got, err, want)
				}
			}
		}
		only := func(i int) admin.FailedSelection { return admin.FailedSelection{Client: "job-1", At: listed[i].At} }
		one := admin.FailedCount{Count: 1}

		count(one)(api.RetryFailed(s.Ctx, only(0))) // while the id is held, and in vain
		want = append(want, "a", "a")
		log.wants(want...)
		s.awaitStatus("job-1", "a", failed)
		count(one)(api.DiscardFailed(s.Ctx, only(1)))
		count(admin.FailedCount{})(api.RetryFailed(s.Ctx, only(1)))
		s.awaitStatus("job-1", "b", failed)

		s.Must(ann.Recall(s.Ctx, client.ToClient("job-1"), recalled.Seq))
		fixed.Store(true)
		s.AwaitNoRoute(s.nodes[0], "job-1")
		count(admin.FailedCount{Count: 2, Deleted: 1})(api.RetryFailed(s.Ctx, admin.FailedSelection{Prefix: new("")}))
		log.wants(append(want, "a", "c")...)
		s.awaitStatus("job-1", "c", client.MessageStatus{State: client.MessageDone})
		s.store(s.nodes[0], "job-1", "later")
		log.wants(append(want, "a", "c", "later")...)
		count(one)(api.DiscardFailed(s.Ctx, admin.FailedSelection{Client: "job-1"}))
		s.AwaitHealthy(s.nodes[0])
	})
}

func TestCancelOnlyWhatHasNotBegun(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log, proceed := &commandLog{site: s}, make(chan struct{})
		cancel := func(key string, want wire.Code) {
			t.Helper()
			s.expect("cancelling "+key, resultCode(s.guestAt(s.nodes[2]).CancelMessage(s.Ctx, "tracker", key)), want)
		}
		cancel("before any store", wire.Gone)
		// The quick ones make the node reserve the later messages in advance.
		s.storeWithKeys("tracker", "away", "1", "2", "3", "slow", "reserved", "last")
		cancel("away", wire.OK)
		s.hold(s.nodes[1], "tracker", log.handler(func(m node.Message) {
			if string(m.Payload) == "slow" {
				<-proceed
			}
		}))
		log.wants("1", "2", "3", "slow")
		cancel("reserved", wire.OK)
		cancel("reserved", wire.OK)
		cancel("slow", wire.Refused)
		cancel("1", wire.Refused)
		cancel("never sent", wire.Gone)
		s.awaitStatus("tracker", "slow", client.MessageStatus{State: client.MessageWaiting, Attempts: 1})
		s.awaitStatus("tracker", "last", client.MessageStatus{State: client.MessageWaiting})
		s.awaitStatus("tracker", "reserved", client.MessageStatus{State: client.MessageCancelled})
		close(proceed)
		log.wants("1", "2", "3", "slow", "last")

		api, m := s.API(s.nodes...), admin.KeyedMessage{From: "shop", To: "absent", Key: "order-17"}
		_, err := api.Send(s.Ctx, admin.SendRequest{From: m.From, To: m.To, Key: m.Key, Payload: new("")})
		before, errBefore := api.MessageStatus(s.Ctx, m)
		after, errAfter := api.CancelMessage(s.Ctx, m)
		if s.Must(err, errBefore, errAfter); before.State != wire.MessageWaiting || after.State != wire.MessageCancelled {
			t.Errorf("over HTTP, the message is %+v, and then %+v", before, after)
		}
	})
}

func TestIDFindsWhatItHasStoredForItself(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log, proceed := &commandLog{site: s}, make(chan struct{})
		worker := s.hold(s.nodes[1], "worker", log.handler(func(node.Message) { <-proceed }))
		notebook := s.hold(s.nodes[1], "notebook", node.Handler{Message: func(node.Message) {}})
		store := func(h *node.Held, key string, opts ...client.SendOption) {
			_, err := h.Send(s.Ctx, h.ID().ID, []byte(key), append(opts, client.KeepOnce(key), storeTimeout)...)
			s.Must(err)
		}
		await := func(h *node.Held, key string, want client.MessageState) {
			t.Helper()
			s.Until("the status of "+key, func() error {
				got, err := h.MessageStatus(s.Ctx, h.ID().ID, key)
				if err == nil && got.State != want {
					err = fmt.Errorf("it is %+v", got)
				}
				return err
			})
		}
		for _, key := range []string{"running", "cancelled", "last"} {
			store(worker, key)
		}
		log.wants("running")
		await(worker, "last", client.MessageWaiting)
		s.expect("cancelling a job that runs", resultCode(worker.CancelMessage(s.Ctx, "worker", "running")), wire.Refused)
		s.expect("cancelling an unknown key", resultCode(worker.CancelMessage(s.Ctx, "worker", "unknown")), wire.Gone)
		s.expect("cancelling the job of another id", resultCode(notebook.CancelMessage(s.Ctx, "worker", "last")), wire.Gone)
		s.Must(worker.CancelMessage(s.Ctx, "worker", "cancelled"))
		close(proceed)
		log.wants("running", "last")
		await(worker, "cancelled", client.MessageCancelled)
		await(worker, "last", client.MessageDone)

		// Without Sync, an id's notes come from the id itself, and only its alarms come from hold.StoredSender.
		store(notebook, "note")
		store(notebook, "alarm", client.Schedule("alarm", time.Now()))
		await(notebook, "alarm", client.MessageDone)
		s.expect("cancelling an alarm that has rung", resultCode(notebook.CancelMessage(s.Ctx, "notebook", "alarm")), wire.Refused)
		if got, err := notebook.MessageStatus(s.Ctx, "notebook", "note"); err != nil || got.State == client.MessageCancelled {
			t.Errorf("the note is %+v, %v", got, err)
		}
	})
}
