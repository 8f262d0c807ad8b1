package contracttest

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// queueSample has each row of a queue: jobs with and without a key, a chat message, a due alarm, and jobs that are done,
// failing, set aside and retried. It also has their totals.
const queueSample = sample("../../../../testdata/formats/11/queue")

func sampleQueue(t *testing.T, s testStore) *jobQueue {
	return &jobQueue{t: t, s: s, id: wire.ClientID{Tenant: "t", ID: "order-1"}}
}

// withoutKey returns the same Send whenever it is called.
func (q *jobQueue) withoutKey(counter uint64) store.Op {
	o := q.job(fmt.Sprint(counter))
	o.ID, o.Queueing.Sent = counter, sampleTime.UnixMilli()
	return o
}

var samplePrinter = wire.ClientID{Tenant: "t", ID: "printer"}

func tellQueue(t *testing.T, s testStore) {
	appendOps(t, s, store.Op{Kind: store.Upgrade})
	q := sampleQueue(t, s)
	q.finish(q.store(q.keyed("done")))
	aside, retried := q.store(q.keyed("aside")), q.store(q.keyed("retried"))
	q.does(wire.OK, q.failureOp(store.SetAside, aside), q.failureOp(store.SetAside, retried), q.failureOp(store.Retry, retried))
	failing := q.store(q.keyed("failing"))
	failure := store.Failed{At: failing.At, Name: failing, Attempts: 4, Error: store.HolderEnded, Earlier: "busy", Deaths: 3, Alone: 3}
	q.reserve(store.Attempts{Holder: 1, Begun: failing.At, Reserved: failing.At, Failures: []store.Failed{failure}, Until: 7})
	q.does(wire.Stored, q.withoutKey(1), q.withoutKey(2), q.fromAnn("chat"))
	q.ring("alarm")
	q.does(wire.OK, store.Queue{Private: true}.Op(samplePrinter))
	countAll(t, s, "order-")
}

func checkQueue(t *testing.T, s withMQTTState) {
	q := sampleQueue(t, s)
	q.counter = 100
	totals, _ := store.ReadTotals(q.ask)
	waiting, _ := totals.Kinds[0].Waiting()
	q.want("the totals", fmt.Sprint(waiting, totals.Kinds[0].Failing, totals.Kinds[0].SetAside, totals.HasCensus, len(totals.Kinds)), "6 1 1 true 2")
	q.does(wire.Stored, q.keyed("done"), q.withoutKey(1), q.withoutKey(2))
	q.holds("failing 1 2 chat alarm")
	q.knows("done aside retried failing chat", "done failed waiting waiting waiting")
	q.does(wire.OK, q.alarm(store.Unschedule, "", 1))
	q.holds("failing 1 2 chat")

	printer, err := store.ReadQueue(q.ask, samplePrinter)
	q.must(err)
	q.want("the queue of the printer", printer, fmt.Sprint(&store.Queue{Private: true}))
	failing, _, err := store.ListFailing(q.ask, store.AllFailing(), 9)
	q.must(err)
	q.want("the failing job", fmt.Sprint(failing[0].LastError(), " ", failing[0].IsBlocked()), "busy true")
	aside := setAsideOf(t, q.ask, q.id)
	q.does(wire.OK, q.failureOp(store.Retry, aside[0].JobName), store.IDRowName{ID: samplePrinter, Key: []byte("q")}.DropOp())

	work, err := store.ReadWork(q.ask, q.id)
	q.must(err)
	var retries []string
	for _, m := range work.Retries {
		job, _, err := m.Waiting(q.id)
		q.must(err)
		retries = append(retries, string(job.Message.Payload))
		q.finish(job.JobName)
	}
	q.want("the retries", retries, "[aside retried]")
	for _, job := range work.First.Jobs {
		q.finish(job.JobName)
	}
	q.leavesNothing()
	q.want("the totals at the end", countAll(t, s).Kinds, "[{ 0 0 [] 0 0 0}]")
}

func TestFrozenQueue(t *testing.T) {
	if *freezeMQTTState {
		queueSample.freeze(t, tellQueue)
	}
	queueSample.inEachStore(t, checkQueue)
}

// TestFrozenOpsOfQueue has each kind of a queue as the log does, which a later release must be able to apply.
func TestFrozenOpsOfQueue(t *testing.T) {
	q, job := sampleQueue(t, nil), store.JobName{At: 3, With: to("ann"), Seq: 2}
	send := q.keyed("a")
	send.Queueing.InChat, send.Queueing.ChosenID, send.Queueing.Sent = true, true, sampleTime.UnixMilli()
	send.Queueing.LookForRequest(sampleTime)
	failure := store.Failed{At: job.At, Name: job, Attempts: 4, Error: "a", Until: 5, Earlier: "b", Deaths: 3, Alone: 2}
	reservation := store.Reservation{Holder: 2, Reserved: 4, Begun: 3, Failures: []store.Failed{failure}, Until: 7, Former: 1}
	reservation.Messages = []store.JobName{job}
	ops := []store.Op{
		send, q.alarm(store.Schedule, "b", 2), store.Queue{ForUser: true, Private: true}.Op(q.id), reservation.Op(q.id),
		store.FinishOp(q.id, store.Finished{JobName: job, Expired: true, Unmarked: true}), q.commitOp(&stateHolder{version: 1}, job, "c"),
		q.cancelOp(job, "a"), q.failureOp(store.SetAside, job), job.Op(store.Revisit, q.id), job.Op(store.GiveUp, q.id),
		store.Replacement{Value: []byte("d"), IfVersion: 1, Next: 2, Replaces: 3}.Op(q.id), store.Census{States: 4}.Op(),
	}
	var lines bytes.Buffer
	for _, op := range ops {
		fmt.Fprintln(&lines, hex.EncodeToString(store.AppendChange(nil, &store.Change{Op: op})))
	}
	if *freezeMQTTState {
		queueSample.write(t, "ops.txt", lines.Bytes())
	}
	if diff := cmp.Diff(strings.Fields(string(queueSample.read(t, "ops.txt"))), strings.Fields(lines.String())); diff != "" {
		t.Errorf("(-frozen +now):\n%s", diff)
	}
	for kind := range store.Kind(math.MaxUint8) {
		isLogged := store.TraitsOf(kind).Format == store.Format11 && kind != store.Queued && kind != store.FenceState
		if isLogged && !slices.ContainsFunc(ops, func(o store.Op) bool { return o.Kind == kind }) {
			t.Errorf("the sample lacks kind %d", kind)
		}
	}
}
