package contracttest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// TestRepairs has the lists and the changes of an operator.
func TestRepairs(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		appendOps(t, s, store.Op{Kind: store.Upgrade})
		countAll(t, s)
		for i, test := range []struct {
			name string
			run  func(*jobQueue)
		}{
			{"replacement", testReplacement},
			{"late replacement", testLateReplacement},
			{"list of jobs", testJobList},
			{"message without a row", testListedChat},
			{"pages of large jobs", testLargePages},
			{"waiting jobs are discarded", testDiscardWaiting},
			{"list of schedules", testScheduleList},
		} {
			t.Run(test.name, func(t *testing.T) {
				q := &jobQueue{t: t, s: s, id: wire.ClientID{Tenant: fmt.Sprint("tenant-", i), ID: "order-1"}}
				test.run(q)
				q.forget(q.id.ID)
				q.leavesNothing()
				q.want("the totals", countAll(t, s).Kinds, "[{ 0 0 [] 0 0 0}]")
			})
		}
	})
}

func (q *jobQueue) replaces(want wire.Code, value string, ifVersion uint64) (version uint64) {
	q.t.Helper()
	q.counter += 1000
	q.does(want, store.Replacement{Value: []byte(value), IfVersion: ifVersion, Next: q.counter}.Op(q.id))
	return q.counter
}

func testReplacement(q *jobQueue) {
	q.replaces(wire.VersionMismatch, "first", 7)
	first := q.replaces(wire.OK, "first", store.NoState)
	q.replaces(wire.VersionMismatch, "again", store.NoState)

	h, receipt := loadState(q.t, q.s, q.id), liveReceipt(1, 0, time.Now())
	_, version, _ := store.ReadSavedState(q.ask, q.id)
	q.want("a load keeps the version", version == first, "true")
	h.saves(wire.OK, "second", receipt)
	q.replaces(wire.VersionMismatch, "lost update", first)
	_, version, _ = store.ReadSavedState(q.ask, q.id)
	large := strings.Repeat("x", 5000)
	q.replaces(wire.OK, large, version)
	h.saves(wire.Superseded, "of the former holder", nil)
	h.has(large)

	next := loadState(q.t, q.s, q.id)
	next.saves(wire.Gone, "a committed message", receipt)
	q.does(wire.OK, store.QuotaSetting{Tenant: q.id.Tenant, Bytes: 10}.Op())
	q.replaces(wire.Full, large+"x", 0)
	q.replaces(wire.OK, "", 0)
	next.saves(wire.Superseded, "", nil)
	value, version, _ := store.ReadSavedState(q.ask, q.id)
	q.want("the removed state", fmt.Sprint(len(value), version == store.NoState), "0 true")
}

// testLateReplacement repeats an op after the id's next holder has saved.
func testLateReplacement(q *jobQueue) {
	op := store.Replacement{Value: []byte("repaired"), Next: 77}.Op(q.id)
	op.Stamp = wire.Stamp{Caller: 1, Number: 1}
	q.does(wire.OK, op)
	h := loadState(q.t, q.s, q.id)
	h.saves(wire.OK, "later", nil)
	q.does(wire.Superseded, op)
	h.has("later")
}

var allParts = []store.JobPart{store.SetAsideJobs, store.FailingJobs, store.OtherJobs}

// lists compares the id's jobs, or only the one at a position.
func (q *jobQueue) lists(at store.At, want string) {
	q.t.Helper()
	of := store.JobSelection{ID: q.id, Parts: allParts, At: at, WithMessages: true}
	var got []string
	for _, j := range allPages(q.t, 2, func(p store.Paging) ([]store.ListedJob, []byte, error) { return store.ListJobs(q.ask, of, p) }) {
		text := "-"
		if j.Message != nil {
			text = j.Message.From + ":" + string(j.Message.Payload)
		}
		if j.Failure != nil {
			text += fmt.Sprintf(" (%d %s)", j.Failure.Attempts, j.Failure.Error)
		}
		if j.Retried {
			text += " retried"
		}
		got = append(got, text)
	}
	q.want("the list", strings.Join(got, ", "), want)
}

func (q *jobQueue) failsTwice(job store.JobName) {
	q.t.Helper()
	q.reserve(store.Attempts{Begun: job.At, Failures: []store.Failed{{At: job.At, Name: job, Attempts: 2, Error: "busy"}}})
}

func testJobList(q *jobQueue) {
	aside, failing, chat := q.store(q.keyed("a")), q.store(q.job("b")), q.store(q.fromAnn("c"))
	recalled := q.store(q.fromAnn("d"))
	q.does(wire.OK, q.failureOp(store.SetAside, aside), q.byAnn(store.Recall, recalled.Seq))
	q.failsTwice(failing)
	q.lists(0, "shop:a (3 no stock), shop:b (2 busy), ann:c, -")
	q.lists(aside.At, "shop:a (3 no stock)")
	q.lists(failing.At, "shop:b (2 busy)")
	q.lists(chat.At, "ann:c")

	listed := setAsideOf(q.t, q.ask, q.id)[0]
	q.does(wire.OK, listed.RetryOp())
	q.lists(0, "shop:b (2 busy), shop:a retried, ann:c, -")
	q.lists(aside.At, "shop:a retried")
	q.failsTwice(aside)
	q.lists(0, "shop:a (2 busy) retried, shop:b, ann:c, -")

	other := store.JobSelection{ID: wire.ClientID{Tenant: "other"}, IsPrefix: true, Parts: allParts}
	_, next, _ := store.ListJobs(q.ask, store.JobSelection{ID: q.id, Parts: allParts}, store.Paging{Most: 1})
	_, _, err := store.ListJobs(q.ask, other, store.Paging{From: next, Most: 9})
	q.want("the cursor of another tenant is refused", errors.Is(err, store.ErrForeignCursor), "true")
}

// testListedChat has a message as release 0.10.0 stores it.
func testListedChat(q *jobQueue) {
	o := q.job("old")
	o.From, o.Queueing = "ann", nil
	job := q.store(o)
	q.failsTwice(job)
	q.lists(0, "ann:old (2 busy)")
	q.does(wire.OK, q.failureOp(store.SetAside, job))
	q.lists(0, "ann:old (3 no stock)")
	q.does(wire.OK, q.failureOp(store.Retry, job))
	q.lists(0, "ann:old retried")
	q.does(wire.OK, job.Op(store.GiveUp, q.id))
	q.lists(0, "")
}

func testLargePages(q *jobQueue) {
	for range 5 {
		q.store(q.job(strings.Repeat("x", store.MaxReply/2)))
	}
	of := store.JobSelection{ID: q.id, Parts: allParts, WithMessages: true}
	page, next, err := store.ListJobs(q.ask, of, store.Paging{Most: 100})
	q.want("the first page", fmt.Sprint(len(page), next != nil, err), "2 true <nil>")
	q.want("all pages", len(jobsOf(q.t, q.ask, of)), "5")
}

func testDiscardWaiting(q *jobQueue) {
	running, waiting, chat := q.store(q.keyed("a")), q.store(q.keyed("b")), q.store(q.fromAnn("c"))
	h := loadState(q.t, q.s, q.id)
	q.reserve(store.Attempts{Begun: running.At, Reserved: running.At}, running)
	q.want("the holder is told of a job that it has reserved", q.does(wire.OK, running.Op(store.GiveUp, q.id)).At != 0, "true")
	q.want("and of no other", q.does(wire.OK, waiting.Op(store.GiveUp, q.id), chat.Op(store.GiveUp, q.id)).At, "0")
	q.does(wire.Superseded, waiting.Op(store.GiveUp, q.id))
	q.holds("")
	q.knows("a b c", "failed failed failed")
	q.want("the chat", q.history("ann"), "a1:c")
	q.want("the jobs that must not begin", q.reserve(store.Attempts{}, waiting, chat).Seq, "3")

	receipt := &store.Receipt{With: running.With, At: running.At, Runs: true}
	q.does(wire.Gone, (&store.Saving{Version: h.version, Next: 1, Value: []byte("paid"), Receipt: receipt, Finishes: true}).Op(q.id))
}

func testScheduleList(q *jobQueue) {
	shared, own, toGroup := q.alarm(store.Schedule, "shared", 0), q.alarm(store.Schedule, "own", 0), q.alarm(store.Schedule, "group", 0)
	own.From, own.Scheduling.Own = "ann/phone", true
	toGroup.To, toGroup.Queueing = to("#all"), nil
	q.does(wire.Stored, shared, own, toGroup)
	lists := func(of store.ScheduleSelection, want string) {
		q.t.Helper()
		var got []string
		for _, s := range allPages(q.t, 1, func(p store.Paging) ([]store.ListedSchedule, []byte, error) { return store.ListSchedules(q.ask, of, p) }) {
			got = append(got, s.Owner+":"+string(s.Send.Payload))
		}
		q.want("the schedules", strings.Join(got, " "), want)
	}
	lists(store.ScheduleSelection{ID: wire.ClientID{Tenant: q.id.Tenant}, IsPrefix: true}, ":shared ann:own")
	lists(store.ScheduleSelection{ID: q.id, Key: "alarm"}, ":shared")
	lists(store.ScheduleSelection{ID: q.id, Key: "alarm", Owner: "ann"}, "ann:own")
	q.does(wire.OK, store.ScheduleRow(&shared).DropOp(), store.ScheduleRow(&toGroup).DropOp())
	lists(store.ScheduleSelection{ID: q.id}, "ann:own")
}
