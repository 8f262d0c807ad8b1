package contracttest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
)

func TestQueue(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		appendOps(t, s, store.Op{Kind: store.Upgrade})
		for i, test := range []struct {
			name string
			run  func(*jobQueue)
		}{
			{"rows", testJobRows},
			{"keys", testJobKeys},
			{"counters", testJobCounters},
			{"chosen ids", testChosenIDs},
			{"id without a kind", testQueueWithoutKind},
			{"copies", testJobCopies},
			{"deleted senders", testDeletedSenders},
			{"deleted id", testDeletedID},
			{"due jobs", testDueJobs},
			{"fence of schedules", testScheduleFence},
			{"cancel", testCancelJob},
			{"commit", testCommitFinishesJob},
			{"set aside", testJobSetAside},
			{"failing", testFailingJob},
			{"quota", testJobQuota},
			{"large jobs", testLargeJobs},
			{"alarm that has been tried", testTriedAlarm},
			{"alarm that is set aside", testAlarmSetAside},
			{"failure after the end", testFailureAfterEnd},
			{"failure of a deleted sender's job", testFailureOfDeletedSender},
		} {
			t.Run(test.name, func(t *testing.T) {
				q := &jobQueue{t: t, s: s, id: wire.ClientID{Tenant: fmt.Sprint("tenant-", i), ID: "order-1"}}
				test.run(q)
				q.leavesNothing()
			})
		}
	})
}

func testJobRows(q *jobQueue) {
	a, b, c := q.store(q.job("a")), q.store(q.keyed("b")), q.store(q.job("c"))
	q.does(wire.OK, store.Expiry{UpTo: q.s.Last()}.Op())
	q.holds("a b c")
	q.want("the history", q.history("shop"), "")
	feed, err := q.ask(store.FeedQuery{Tenant: q.id.Tenant, Limit: store.MaxPage})
	q.must(err)
	q.want("the feed", texts(feed.Changes), "")
	entries, err := store.ReadIndex(q.ask, store.JobsWithPrefix(wire.ClientID{Tenant: q.id.Tenant, ID: "order-"}), 0)
	q.must(err)
	q.want("the entries in the index", len(entries), "3")

	q.finish(a, a)
	q.holds("b c")
	q.want("the bits of the jobs that must not begin", q.reserve(store.Attempts{Holder: 1}, a, b, c).Seq, "1")
	q.does(wire.OK, store.FinishOp(q.id, store.Finished{JobName: b}, store.Finished{JobName: c}))
	q.holds("")
}

func testJobKeys(q *jobQueue) {
	done, old := q.store(q.keyed("done")), q.store(q.keyed("old"))
	q.expireAfter(1000 * time.Hour)
	q.knows("done old other", "waiting waiting unknown")
	q.want("a repeat while the job waits", q.store(q.keyed("done")), fmt.Sprint(done))
	changed := q.keyed("done")
	changed.Queueing.Digest++
	q.does(wire.BadRequest, changed)

	q.does(wire.OK, store.FinishOp(q.id, store.Finished{JobName: done}, store.Finished{JobName: old, Expired: true}))
	q.expireAfter(23 * time.Hour)
	q.knows("done old", "done expired")
	q.want("a repeat after its end", q.store(q.keyed("done")), fmt.Sprint(done))
	q.holds("")

	q.expireAfter(25 * time.Hour)
	q.knows("done old", "unknown unknown")
	q.does(wire.Stored, q.keyed("done"), q.keyed("done"))
	q.holds("done")
	q.finish(q.store(q.keyed("done")))
}

func testJobCounters(q *jobQueue) {
	overtaken := q.job("overtaken")
	ops := make([]store.Op, 150) // more than one step of the expiry deletes
	for i := range ops {
		ops[i] = q.job("")
	}
	first := appendOps(q.t, q.s, ops...)
	for _, a := range first {
		q.finish(store.JobName{At: a.At, With: to(q.id.ID)})
	}
	q.expireAfter(9 * time.Minute)
	for _, late := range []time.Duration{0, 10 * time.Minute, -10 * time.Minute} {
		repeats := slices.Clone(ops)
		for i := range repeats {
			repeats[i].Queueing = &store.Queueing{OfKind: true, ByProgram: true, Sent: ops[i].Queueing.Sent + late.Milliseconds()}
		}
		if !slices.Equal(appendOps(q.t, q.s, repeats...), first) {
			q.t.Errorf("the repeats after %v have other answers", late)
		}
	}
	q.does(wire.OutOfOrder, overtaken)
	q.holds("")
	q.want("a full store accepts a repeat, but no new job", []bool{store.RepeatsJob(q.ask, &ops[0]), store.RepeatsJob(q.ask, new(q.job("")))}, "[true false]")
	q.expireAfter(21 * time.Minute)
	q.want("the bytes after the window", bytesOfTenant(q.t, q.s, q.id.Tenant), "0")
}

func testChosenIDs(q *jobQueue) {
	o := q.job("chosen")
	o.Queueing.ChosenID = true
	job := q.store(o)
	q.finish(job)
	q.expireAfter(23 * time.Hour)
	o.Queueing.Sent += (23 * time.Hour).Milliseconds()
	q.want("a repeat on the next day", q.store(o), fmt.Sprint(job))
	q.expireAfter(49 * time.Hour)
	q.want("the bytes after two days", bytesOfTenant(q.t, q.s, q.id.Tenant), "0")
}

func testQueueWithoutKind(q *jobQueue) {
	message := func(text string) store.Op {
		o := q.fromAnn(text)
		o.Queueing.OfKind = false
		return o
	}
	q.store(message("before"))
	q.does(wire.OK, store.Queue{Private: true}.Op(q.id))
	job := q.store(message("job"))
	uninvited := message("uninvited")
	uninvited.Uninvited = true
	q.does(wire.Forbidden, uninvited)
	q.holds("job")
	q.finish(job)

	q.t.Log("a person's read mark closes the queue")
	q.does(wire.OK, store.Op{Kind: store.Read, Tenant: q.id.Tenant, From: q.id.ID, To: to("ann"), Seq: job.Seq, Queueing: &store.Queueing{}})
	q.store(message("after"))
	q.holds("")
	q.want("the history", q.history("ann"), "a1:before a2:job a3:after")
}

func testJobCopies(q *jobQueue) {
	recalled, edited, plain := q.store(q.fromAnn("recalled")), q.store(q.fromAnn("typo")), q.store(q.fromAnn("plain"))
	edit := q.byAnn(store.Edit, edited.Seq)
	edit.Payload = []byte("edited")
	q.does(wire.OK, q.byAnn(store.Recall, recalled.Seq), edit)
	q.holds("- edited plain")
	q.want("the history", q.history("ann"), "a1:- a2:edited a3:plain")

	q.does(wire.OK, q.byAnn(store.Forget, edited.Seq), store.Expiry{UpTo: q.s.Last()}.Op())
	q.want("the history after retention", q.history("ann"), "")
	q.holds("- edited plain")
	q.want("the bits of the jobs that must not begin", q.reserve(store.Attempts{Holder: 1}, recalled, edited, plain).Seq, "1")
	q.want("a repeat after retention", q.store(q.fromAnn("plain")), fmt.Sprint(plain))
	q.finish(recalled, edited, plain)
	q.knows("recalled typo plain", "cancelled done done")
}

func testDeletedSenders(q *jobQueue) {
	refund, aside, last := q.store(q.keyed("refund")), q.store(q.fromAnn("aside")), q.store(q.fromAnn("hello"))
	q.does(wire.OK, q.failureOp(store.SetAside, aside))
	q.does(wire.Stored, q.alarm(store.Schedule, "reminder", 1))
	q.does(wire.OK, q.byAnn(store.Erase, last.Seq))
	q.forget("ann")
	q.forget("shop")
	q.holds("refund")
	q.knows("refund aside hello", "waiting unknown unknown")
	q.does(wire.OK, q.alarm(store.Unschedule, "", 1)) // it has outlasted its sender
	q.finish(refund)
}

func testDeletedID(q *jobQueue) {
	for _, text := range []string{"aside", "retried"} {
		q.does(wire.OK, q.failureOp(store.SetAside, q.store(q.fromAnn(text))))
	}
	q.does(wire.OK, q.failureOp(store.Retry, q.store(q.fromAnn("retried"))))
	q.does(wire.Stored, q.job("a"), q.job("b"), q.keyed("c"), q.fromAnn("d"))
	q.ring("alarm")
	q.forget(q.id.ID)
	q.holds("")
}

func testDueJobs(q *jobQueue) {
	q.ring("replaced")
	q.ring("removed")
	q.holds("removed")
	q.does(wire.OK, q.alarm(store.Unschedule, "", 1))
	q.holds("")

	begun := q.ring("begun")
	q.reserve(store.Attempts{Holder: 1, Reserved: begun.At, Begun: begun.At}, begun)
	q.does(wire.Gone, q.alarm(store.Unschedule, "", 1))
	next := q.ring("next")
	q.holds("begun next")
	work, err := store.ReadWork(q.ask, q.id)
	q.must(err)
	q.want("the schedule of the job", *work.First.Jobs[0].Message.Scheduling, fmt.Sprint(store.Scheduling{Key: "alarm", Due: 1}))
	q.finish(begun, next)
}

func testTriedAlarm(q *jobQueue) {
	try := func(text, outcome string) {
		job := q.ring(text)
		failed := store.Failed{At: job.At, Name: job, Attempts: 1, Error: outcome}
		q.reserve(store.Attempts{Holder: 1, Reserved: job.At, Begun: job.At, Failures: []store.Failed{failed}}, job)
	}
	try("failed", "the bank is down")
	q.does(wire.OK, q.alarm(store.Unschedule, "", 1))
	q.holds("")

	try("in doubt", store.HolderEnded)
	h := loadState(q.t, q.s, q.id)
	saving := store.Saving{Version: h.version, Next: h.version + 1, Parts: []store.Op{q.alarm(store.Unschedule, "", 1)}}
	q.does(wire.OK, saving.Op(q.id)) // the job's own handler may have saved
	q.holds("in doubt")
	saving = store.Saving{Version: saving.Next, Next: saving.Next + 1, Parts: []store.Op{q.alarm(store.Unschedule, "", 1)}}
	saving.Receipt = store.ReceiptOf(&handover.MessageName{Key: 1}, time.Now())
	q.does(wire.OK, saving.Op(q.id))
	q.holds("")
}

// An id that has only set-aside jobs loses its record of attempts, which says that they have begun.
func testAlarmSetAside(q *jobQueue) {
	alarm := q.ring("alarm")
	q.reserve(store.Attempts{Holder: 1, Reserved: alarm.At, Begun: alarm.At}, alarm)
	q.does(wire.OK, q.failureOp(store.SetAside, alarm))
	q.expireAfter(3 * time.Hour)
	q.does(wire.Gone, q.alarm(store.Unschedule, "", 1))
	q.does(wire.OK, q.failureOp(store.Retry, alarm))
	q.finish(alarm)
}

func testScheduleFence(q *jobQueue) {
	q.does(wire.Stored, q.alarm(store.Schedule, "new holder", 2))
	q.does(wire.Superseded, q.alarm(store.Schedule, "former holder", 1), q.alarm(store.Unschedule, "", 1))
	q.does(wire.OK, q.alarm(store.Unschedule, "", 3))
	q.does(wire.Superseded, q.alarm(store.Schedule, "after the removal", 2))
}

func testCancelJob(q *jobQueue) {
	for _, send := range []func(string) store.Op{q.keyed, q.fromAnn} {
		begun, reserved, waiting := q.store(send("begun")), q.store(send("reserved")), q.store(send("waiting"))
		q.reserve(store.Attempts{Holder: 1, Begun: begun.At, Reserved: reserved.At})
		q.does(wire.Refused, q.cancelOp(begun, "begun"))
		q.does(wire.Busy, q.cancelOp(reserved, "reserved"))
		q.does(wire.OK, q.cancelOp(waiting, "waiting"), q.cancelOp(waiting, "waiting"))

		q.reserve(store.Attempts{Holder: 1, Begun: begun.At, Reserved: begun.At, Until: time.Now().Add(time.Hour).UnixMilli()})
		q.does(wire.Busy, q.cancelOp(reserved, "reserved"))
		q.reserve(store.Attempts{Holder: 1})
		q.does(wire.OK, q.cancelOp(reserved, "reserved"))
		q.holds("begun")
		q.finish(begun)
		q.does(wire.Refused, q.cancelOp(begun, "begun"))
		q.knows("begun reserved waiting", "done cancelled cancelled")
		q.expireAfter(25 * time.Hour)
	}
	q.does(wire.Gone, q.cancelOp(store.JobName{At: 1}, "never sent"))
	q.want("the history", q.history("ann"), "a1:begun a2:- a3:-")
}

func testCommitFinishesJob(q *jobQueue) {
	alone, chat := q.store(q.keyed("alone")), q.store(q.fromAnn("chat"))
	former := loadState(q.t, q.s, q.id)
	h := loadState(q.t, q.s, q.id)
	q.does(wire.Superseded, q.commitOp(former, alone, "stale"))
	q.holds("alone chat")
	for _, job := range []store.JobName{alone, chat} {
		commit := q.commitOp(h, job, "once")
		q.does(wire.OK, commit, commit)
		h = loadState(q.t, q.s, q.id)
		q.does(wire.Gone, q.commitOp(h, job, "twice"))
		h.version--
	}
	h.has("once")
	q.holds("")
	q.knows("alone chat", "done done")
	_, pending, err := store.ReadPendingWork(q.ask, q.id, true)
	q.must(err)
	q.want("the id has work", pending, "false")
	h.saves(wire.OK, "", nil)
}

func testJobSetAside(q *jobQueue) {
	for _, send := range []func(string) store.Op{q.keyed, q.fromAnn} {
		retried, discarded := q.store(send("retried")), q.store(send("discarded"))
		q.does(wire.OK, q.failureOp(store.SetAside, retried), q.failureOp(store.SetAside, discarded))
		q.does(wire.OK, store.Expiry{UpTo: q.s.Last()}.Op())
		q.expireAfter(1000 * time.Hour)
		q.holds("")
		q.knows("retried discarded", "failed failed")

		q.does(wire.OK, q.failureOp(store.Retry, retried), q.failureOp(store.Discard, discarded))
		q.does(wire.Superseded, q.failureOp(store.Retry, discarded))
		q.does(wire.Refused, q.cancelOp(retried, "retried"))
		q.knows("retried discarded", "waiting failed")
		q.finish(retried)
		q.knows("retried discarded", "done failed")
		q.expireAfter(25 * time.Hour)
	}
}

func testFailingJob(q *jobQueue) {
	failing := func() (all []string) {
		messages, _, err := store.ListFailing(q.ask, store.FailingOf(q.id), 9)
		q.must(err)
		for _, m := range messages {
			all = append(all, fmt.Sprint(m.Attempts, " until ", m.Until, " blocked ", m.IsBlocked()))
		}
		return all
	}
	for _, send := range []func(string) store.Op{q.keyed, q.fromAnn} {
		job := q.store(send("poison"))
		q.does(wire.Superseded, job.Op(store.Revisit, q.id))
		failure := store.Failed{At: job.At, Name: job, Attempts: 4, Until: 7, Alone: store.MaxDeathsAlone}
		q.reserve(store.Attempts{Holder: 1, Failures: []store.Failed{failure}})
		q.want("the failing jobs", failing(), "[4 until 7 blocked true]")
		q.does(wire.OK, job.Op(store.Revisit, q.id))
		q.want("after a retry", failing(), "[4 until 0 blocked false]")

		q.does(wire.OK, job.Op(store.GiveUp, q.id))
		q.want("after a discard", failing(), "[]")
		q.does(wire.Superseded, job.Op(store.GiveUp, q.id))
		q.want("the bits of the jobs that must not begin", q.reserve(store.Attempts{Holder: 1}, job).Seq, "1")
		q.holds("")
		q.finish(job) // the holder skips the chat message, and marks it as read
		q.knows("poison", "failed")
		q.expireAfter(25 * time.Hour)
	}
}

// fails records a failed attempt at a job.
func (q *jobQueue) fails(job store.JobName) {
	q.t.Helper()
	q.reserve(store.Attempts{Holder: 1, Failures: []store.Failed{{At: job.At, Name: job, Attempts: 1, Error: store.HolderEnded}}})
}

func (q *jobQueue) countFailing() int {
	q.t.Helper()
	messages, _, err := store.ListFailing(q.ask, store.FailingOf(q.id), 9)
	q.must(err)
	return len(messages)
}

// A holder may die while its commit is on the way to the store. Its node then reports a failure.
func testFailureAfterEnd(q *jobQueue) {
	h := loadState(q.t, q.s, q.id)
	for _, send := range []func(string) store.Op{q.job, q.fromAnn} {
		job := q.store(send("committed"))
		q.does(wire.OK, q.commitOp(h, job, ""))
		q.fails(job)
		q.want("the failing jobs", q.countFailing(), "0")
	}
}

func testFailureOfDeletedSender(q *jobQueue) {
	job := q.store(q.fromAnn("poison"))
	q.fails(job)
	q.want("the failing jobs", q.countFailing(), "1")
	q.does(wire.OK, q.byAnn(store.Erase, job.Seq))
	q.forget("ann")
	q.want("after the deletion", q.countFailing(), "0")
}

func testJobQuota(q *jobQueue) {
	q.does(wire.OK, store.QuotaSetting{Tenant: q.id.Tenant, Bytes: 10_000}.Op())
	first, second := q.keyed(strings.Repeat("a", 6000)), q.keyed(strings.Repeat("b", 6000))
	job := q.store(first)
	q.does(wire.Full, second)
	q.want("a repeat at the quota", q.store(first), fmt.Sprint(job))
	q.finish(job)
	q.finish(q.store(second))
}

func testLargeJobs(q *jobQueue) {
	var stored, read []store.JobName
	large := strings.Repeat("x", store.MaxReply/3)
	for _, text := range []string{large, large, "small", large, large, large, large, "small"} {
		stored = append(stored, q.store(q.job(text)))
	}
	work, err := store.ReadWork(q.ask, q.id)
	q.must(err)
	q.want("the jobs of the first page", len(work.First.Jobs), "4")
	for page := work.First; ; {
		for _, job := range page.Jobs {
			read = append(read, job.JobName)
		}
		if page.Next == 0 {
			break
		}
		page, err = store.ReadJobs(q.ask, q.id, read[len(read)-1].At, page.Next)
		q.must(err)
	}
	q.want("the jobs of all pages", read, fmt.Sprint(stored))
	q.finish(stored...)
}
