package contracttest

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// jobQueue is an id of a kind, in a tenant of its own. It makes the ops that nodes make for that id and for its senders.
type jobQueue struct {
	t       *testing.T
	s       testStore
	id      wire.ClientID
	counter uint64
}

// sender differs in each tenant.
func (q *jobQueue) sender(from string) uint64 {
	return wire.Sender(wire.ClientID{Tenant: q.id.Tenant, ID: from}, 1)
}

// job returns the Send of a program's job without a key.
func (q *jobQueue) job(text string) store.Op {
	q.counter++
	return store.Op{
		Kind: store.Send, Tenant: q.id.Tenant, From: "shop", To: to(q.id.ID), Sender: q.sender("shop"), ID: q.counter,
		Payload: []byte(text), Queueing: &store.Queueing{OfKind: true, ByProgram: true, Sent: time.Now().UnixMilli()},
	}
}

func (q *jobQueue) idOfKey(key string) store.SendID {
	number := q.sender(key)
	return store.Job{Tenant: q.id.Tenant, To: q.id.ID, Key: number, Plain: number, Digest: 2, Shared: true}.ID()
}

// keyed returns the Send of a program's job whose key is its text.
func (q *jobQueue) keyed(text string) store.Op {
	o, id := q.job(text), q.idOfKey(text)
	o.Sender, o.ID, o.JobKey = id.Instance, id.Counter, id.Job
	o.Queueing.Key, o.Queueing.Digest = id.Queueing.Key, id.Queueing.Digest
	return o
}

// fromAnn is keyed for a person's job, which is also a chat message.
func (q *jobQueue) fromAnn(text string) store.Op {
	o := q.keyed(text)
	o.From, o.Queueing.ByProgram = "ann", false
	return o
}

// byAnn returns an op on a message of that person.
func (q *jobQueue) byAnn(kind store.Kind, seq store.Seq) store.Op {
	return store.Op{Kind: kind, Tenant: q.id.Tenant, From: "ann", To: to(q.id.ID), Seq: seq}
}

// alarm returns a Schedule or an Unschedule of the id itself. The message is due at once.
func (q *jobQueue) alarm(kind store.Kind, text string, holder wire.Epoch) store.Op {
	o := q.job(text)
	o.Kind, o.Queueing.Sent = kind, 0
	o.Scheduling = &store.Scheduling{Key: "alarm", Due: 1, Call: wire.Stamp{Caller: uint64(holder), Number: o.ID}, Holder: holder}
	o.Sender, o.ID = o.Sender+o.ID, 1
	return o
}

// ring schedules an alarm, and lets it enter the queue.
func (q *jobQueue) ring(text string) store.JobName {
	q.t.Helper()
	o := q.alarm(store.Schedule, text, 1)
	q.does(wire.Stored, o)
	o.Kind = store.Send
	return q.store(o)
}

// does applies ops in one batch, and returns the last answer.
func (q *jobQueue) does(want wire.Code, ops ...store.Op) (last store.Answer) {
	q.t.Helper()
	for i, a := range appendOps(q.t, q.s, ops...) {
		if err := ops[i].Check(); err != nil || a.Code != want {
			q.t.Fatalf("op %d of kind %d is answered %v (%v), want %v", i, ops[i].Kind, a.Code, err, want)
		}
		last = a
	}
	return last
}

func (q *jobQueue) store(o store.Op) store.JobName {
	q.t.Helper()
	a := q.does(wire.Stored, o)
	if a.Seq == 0 {
		return store.JobName{At: a.At, With: to(q.id.ID)}
	}
	return store.JobName{At: a.At, With: to(o.From), Seq: a.Seq}
}

func (q *jobQueue) finish(jobs ...store.JobName) {
	q.t.Helper()
	for _, job := range jobs {
		q.does(wire.OK, store.FinishOp(q.id, store.Finished{JobName: job}))
	}
}

func (q *jobQueue) reserve(a store.Attempts, jobs ...store.JobName) store.Answer {
	q.t.Helper()
	return q.does(wire.OK, (&store.Reservation{Attempts: a, Messages: jobs}).Op(q.id))
}

func (q *jobQueue) cancelOp(job store.JobName, key string) store.Op {
	return store.CancelJobOp(q.byAnn(store.CancelJob, job.Seq), job.At, q.idOfKey(key).Queueing.Key)
}

// failureOp returns a SetAside, a Retry or a Discard.
func (q *jobQueue) failureOp(kind store.Kind, job store.JobName) store.Op {
	o := store.SetAsideMessage{At: job.At, Attempts: 3, Error: "no stock", With: job.With, Seq: job.Seq}.Op(kind, q.id)
	if kind == store.SetAside {
		o.Queueing = &store.Queueing{}
	}
	return o
}

// commitOp returns the next commit of a holder.
func (q *jobQueue) commitOp(h *stateHolder, job store.JobName, value string) store.Op {
	receipt := &store.Receipt{With: job.With, Seq: job.Seq, At: job.At}
	saving := store.Saving{Version: h.version, Next: h.version + 1, Value: []byte(value), Receipt: receipt, Finishes: true, Marks: job.Seq != 0}
	h.version++
	return saving.Op(q.id)
}

func (q *jobQueue) want(what string, got any, want string) {
	q.t.Helper()
	if fmt.Sprint(got) != want {
		q.t.Errorf("%s: %v, want %s", what, got, want)
	}
}

func (q *jobQueue) must(err error) {
	q.t.Helper()
	if err != nil {
		q.t.Fatal(err)
	}
}

func (q *jobQueue) ask(query store.Query) (store.Reply, error) { return askingOf(q.t, q.s)(query) }

// holds compares the texts of the queue. A job whose chat message is gone appears as "-".
func (q *jobQueue) holds(want string) {
	q.t.Helper()
	page, err := store.ReadJobs(q.ask, q.id, 0, store.MaxPage)
	q.must(err)
	var got []string
	for _, job := range page.Jobs {
		if job.Message == nil {
			job.Message, err = store.ReadJobCopy(q.ask, q.id, job.JobName)
			q.must(err)
		}
		if job.Message == nil {
			got = append(got, "-")
		} else {
			got = append(got, string(job.Message.Payload))
		}
	}
	q.want("the queue", strings.Join(got, " "), want)
}

// knows compares the states in the records of some keys. A key without a record appears as "unknown".
func (q *jobQueue) knows(keys, want string) {
	q.t.Helper()
	var got []string
	for key := range strings.FieldsSeq(keys) {
		record, err := store.ReadJobRecord(q.ask, q.id, q.idOfKey(key).Queueing.Key)
		if q.must(err); record == nil {
			got = append(got, "unknown")
		} else {
			got = append(got, record.State)
		}
	}
	q.want("the records of "+keys, strings.Join(got, " "), want)
}

func (q *jobQueue) history(with string) string {
	return texts(askStore(q.t, q.s, store.Question{Tenant: q.id.Tenant, User: q.id.ID, With: to(with), Limit: 100}).Changes)
}

func (q *jobQueue) expireAfter(d time.Duration) { expireAt(q.t, q.s, time.Now().Add(d)) }

// forget deletes the id rows that go with a user.
func (q *jobQueue) forget(user string) {
	q.t.Helper()
	names, err := store.IDRowsOfUser(q.ask, wire.ClientID{Tenant: q.id.Tenant, ID: user}, store.MaxPage)
	q.must(err)
	for _, name := range names {
		q.does(wire.OK, name.DropOp())
	}
}

// leavesNothing deletes the chat messages, and lets all records expire. No row, index entry or byte of the quota may be left.
func (q *jobQueue) leavesNothing() {
	q.t.Helper()
	appendOps(q.t, q.s, q.byAnn(store.Forget, 1<<62))
	q.expireAfter(100 * 365 * 24 * time.Hour)
	names, err := store.IDRowsOfUser(q.ask, q.id, store.MaxPage)
	q.must(err)
	for _, name := range names {
		q.t.Errorf("the row %q is left", name.Key)
	}
	all, err := q.ask(store.AttributesQuery{Ranges: []store.AttributeRange{{Keys: store.Keys{To: []byte{0xff}}}}})
	q.must(err)
	for _, n := range all.Attributes[0] {
		if bytes.Contains(n.Key, []byte(q.id.Tenant+"\x00"+q.id.ID)) {
			q.t.Errorf("the index entry %q is left", n.Key)
		}
	}
	q.want("the tenant's bytes", bytesOfTenant(q.t, q.s, q.id.Tenant), "0")
}
