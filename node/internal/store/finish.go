package store

import (
	"errors"
	"slices"

	"imroute/mesh/wire"
)

// This file has the ways in which a job ends. They also serve the stored messages that have no row in their id's queue.

// JobName names a stored message as the id that is to handle it sees it. A job that is no chat message has no Seq, and its
// With is the id's own user.
type JobName struct {
	At   At      `cbor:"1,keyasint"`
	With Address `cbor:"2,keyasint"`
	Seq  Seq     `cbor:"3,keyasint,omitempty"`
}

// Finished is a message that an id is through with.
type Finished struct {
	JobName `cbor:"1,keyasint"`

	Expired bool `cbor:"2,keyasint,omitempty"` // it was too old for the handler
	// Unmarked says that no read mark stands for the message, so a receipt must.
	Unmarked bool `cbor:"3,keyasint,omitempty"`
}

var cancelled = Verdict{State: wire.MessageCancelled}

// FinishOp returns the op that ends some messages of one conversation, and marks them as read. They are in their order.
func FinishOp(id wire.ClientID, messages ...Finished) Op {
	o := Op{Kind: Finish, Tenant: id.Tenant, From: id.ID, To: messages[0].With, Payload: encoded(messages)}
	for _, m := range messages {
		if !m.Unmarked {
			o.Seq = max(o.Seq, m.Seq)
		}
	}
	return o
}

// needJob names the rows of a message in the conversation that the op names.
func (d *Txn[K]) needJob(id string, job JobName) {
	d.needIDRow(UserOf(id), keyAt(rowJob, job.At))
	d.needIDRow(id, keyAt(rowRetry, job.At))
	d.needIDRow(UserOf(id), attemptsKey(id))
	if job.Seq != 0 {
		d.needHead(d.conv, jobCopyKey(job.Seq))
	}
}

// waitingJob returns the row of a job that waits or is being retried, or nil. isRetry is also true for a message that is
// being retried and has no row in the queue.
func (d *Txn[K]) waitingJob(id string, at At) (job *queuedJob, isRetry bool) {
	if row := d.sharedIDRow(id, keyAt(rowJob, at)); row != nil {
		return decoded[queuedJob](row.Value), false
	}
	if row := d.sharedIDRow(id, keyAt(rowRetry, at)); row != nil {
		return decoded[SetAsideMessage](row.Value).Job, true
	}
	return nil, false
}

func (d *Txn[K]) needFinish(o *Op) {
	for _, m := range *decoded[[]Finished](o.Payload) {
		if d.needJob(o.From, m.JobName); m.Seq != 0 && (m.Expired || m.Unmarked) {
			d.Named[Place[K]{d.conv, m.Seq}] = nil
		}
	}
	if o.Seq != 0 {
		d.needMembers(o)
	}
}

func (d *Txn[K]) finish(o *Op) Answer {
	for _, m := range *decoded[[]Finished](o.Payload) {
		verdict := Verdict{State: wire.MessageDone}
		if m.Expired {
			verdict.State = wire.MessageExpired
		}
		if d.finishJob(o.From, m.JobName, verdict); m.Unmarked {
			d.putEmptyReceipt(o.From, m.Seq)
		}
	}
	d.markRead(o, o.Seq)
	return Answer{Code: wire.OK}
}

// markRead makes the read mark of an id that has finished a message. An id that only visits a group has none.
func (d *Txn[K]) markRead(o *Op, seq Seq) {
	if seq != 0 && d.Members[d.maker(o)] != nil {
		d.read(&Op{Kind: Read, Tenant: o.Tenant, From: o.From, To: o.To, Sender: o.Sender, Seq: seq, Withheld: o.Withheld})
	}
}

// finishJob deletes the rows of a message that needJob has named, and keeps the verdict for its sender. A verdict other than
// done needs the message itself, if it is in the conversation.
func (d *Txn[K]) finishJob(id string, name JobName, verdict Verdict) {
	job, isRetry := d.waitingJob(id, name.At)
	if job != nil {
		recorded := verdict
		if job.Seq != 0 && d.attribute(d.conv, jobCopyKey(job.Seq)) == nil {
			recorded = cancelled
		}
		d.dropJobParts(id, name.At, job)
		d.recordKey(id, name.At, job, recorded, true)
	}
	if isRetry {
		d.dropIDRow(id, keyAt(rowRetry, name.At))
	} else {
		d.dropIDRow(id, keyAt(rowJob, name.At))
	}
	d.dropFailure(id, name.At)
	switch key := verdictKey(id, name.Seq); {
	case name.Seq == 0:
	case (verdict.State == wire.MessageExpired || verdict.State == wire.MessageFailed) && d.hasText(name.Seq):
		d.putAttribute(d.conv, Attribute{Key: key, Value: encoded(verdict)})
	case isRetry:
		d.dropAttribute(d.conv, key)
	}
}

// dropJobParts deletes a job's link and the copy of its message, which need not have been read.
func (d *Txn[K]) dropJobParts(id string, at At, job *queuedJob) {
	d.unlinkDueJob(id, at, job)
	if job.Seq != 0 {
		d.dropAttribute(d.conversation(d.tenant, UserOf(id), Address{Name: job.With}), jobCopyKey(job.Seq))
	}
}

// forgetJob precedes the deletion of an id row. If that has a job, everything else of the job goes too.
func (d *Txn[K]) forgetJob(id string, key []byte) {
	row := d.idRow(id, key)
	if row == nil || len(key) != len(keyAt(rowJob, 0)) {
		return
	}
	var job *queuedJob
	switch key[0] {
	case rowJob:
		job = decoded[queuedJob](row.Value)
	case rowSetAside, rowRetry:
		job = decoded[SetAsideMessage](row.Value).Job
	}
	if job == nil {
		return
	}
	d.dropFailure(id, positionIn(key))
	if d.dropJobParts(id, positionIn(key), job); job.Key != 0 {
		d.dropAttribute(d.namespaceOfID(id), idRowKey(id, jobRecordKey(job.Key)))
	}
}

// CancelJobOp returns the op that ends a job unless its recipient has begun it, and recalls its chat message. It has the
// answers of a Cancel. sent names that message as its sender sees it, or has no Seq. key may be 0.
func CancelJobOp(sent Op, at At, key uint64) Op {
	sent.Kind, sent.ID, sent.Payload = CancelJob, uint64(at), encoded(key)
	return sent
}

func (d *Txn[K]) needCancelJob(o *Op) {
	recipient := o.To.Name
	d.needJob(recipient, JobName{At: At(o.ID), Seq: o.Seq})
	d.needIDRow(recipient, jobRecordKey(*decoded[uint64](o.Payload)))
	if o.Seq != 0 {
		d.needCancel(o)
		d.needHead(d.conv, receiptKey(recipient, o.Seq))
	}
}

func (d *Txn[K]) cancelJob(o *Op) Answer {
	recipient, at := o.To.Name, At(o.ID)
	message := Op{Kind: Cancel, Tenant: o.Tenant, From: o.From, To: o.To, Seq: o.Seq}
	job, isRetry := d.waitingJob(recipient, at)
	record := d.idRow(recipient, jobRecordKey(*decoded[uint64](o.Payload)))
	switch {
	case isRetry:
		return Answer{Code: wire.Refused}
	case o.Seq != 0 && d.hasText(o.Seq):
		if d.attribute(d.conv, receiptKey(recipient, o.Seq)) != nil {
			return Answer{Code: wire.Refused}
		}
		answer := d.cancel(&message)
		if answer.Code == wire.OK {
			d.finishJob(recipient, JobName{At: at}, cancelled)
		}
		return answer
	case job != nil:
		code := d.attemptsOf(recipient).cancellation(at, job.Time)
		if code == wire.OK {
			d.finishJob(recipient, JobName{At: at}, cancelled)
		}
		return Answer{Code: code}
	case d.Named[Place[K]{d.conv, o.Seq}] != nil, record != nil && decoded[JobRecord](record.Value).State == wire.MessageCancelled:
		return Answer{Code: wire.OK}
	case record != nil:
		return Answer{Code: wire.Refused}
	}
	return Answer{Code: wire.Gone}
}

// Op returns an op of an operator for a message that is still failing:
//
//	Revisit  its next attempt need not wait
//	GiveUp   it ends as failed; so does a job that only waits
//
// The answer is Superseded if that does not apply to the message at present.
func (j JobName) Op(kind Kind, id wire.ClientID) Op {
	return Op{Kind: kind, Tenant: id.Tenant, From: id.ID, To: j.With, Seq: j.Seq, ID: uint64(j.At)}
}

func (d *Txn[K]) needFailing(o *Op) {
	if d.needJob(o.From, JobName{At: At(o.ID), Seq: o.Seq}); o.Seq != 0 {
		d.Named[Place[K]{d.conv, o.Seq}] = nil
	}
}

func (d *Txn[K]) revisit(o *Op) Answer {
	a := d.attemptsOf(o.From)
	f := a.FailureOf(At(o.ID))
	if f == nil {
		return Answer{Code: wire.Superseded}
	}
	f.Until, f.Alone = 0, min(f.Alone, MaxDeathsAlone-1)
	d.putAttempts(o.From, a)
	return Answer{Code: wire.OK, At: d.tellHolder(wire.ClientID{Tenant: o.Tenant, ID: o.From})}
}

// Discarded is the error of a job that an operator has ended before any attempt has failed.
const Discarded = "an operator has discarded the job"

// giveUp leaves the read mark to the id's holder, which skips a message with a receipt. A handler that runs the job at the moment
// cannot commit it any more.
func (d *Txn[K]) giveUp(o *Op) Answer {
	at, attempts := At(o.ID), d.attemptsOf(o.From)
	job, isRetry := d.waitingJob(o.From, at)
	outcome, f := Failed{At: at, Error: Discarded}, attempts.FailureOf(at)
	if f != nil {
		outcome = f.outcome()
	} else if job == nil && !isRetry {
		return Answer{Code: wire.Superseded}
	}
	d.finishJob(o.From, JobName{At: at, Seq: o.Seq}, Verdict{State: wire.MessageFailed, Failed: outcome})
	d.putEmptyReceipt(o.From, o.Seq)
	if f == nil && !isRetry && attempts.cancellation(at, job.Time) == wire.OK { // the holder finds out when it reserves the job
		return Answer{Code: wire.OK}
	}
	return Answer{Code: wire.OK, At: d.tellHolder(wire.ClientID{Tenant: o.Tenant, ID: o.From})}
}

// tellHolder makes the change by which an id's node, or the writer that opens the id, learns that a pause has ended early.
func (d *Txn[K]) tellHolder(id wire.ClientID) At {
	return d.add(OpOfID(Revisit, id), Place[K]{Conversation: d.conv}).At
}

func checkFinish(o *Op) error {
	if slices.ContainsFunc(*decoded[[]Finished](o.Payload), func(m Finished) bool { return m.With != o.To }) {
		return errors.New("the op names a message of another conversation")
	}
	return nil
}
