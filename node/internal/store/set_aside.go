package store

import "imroute/mesh/wire"

// A message that has failed for good is set aside: it is marked as read or leaves the queue, so that the next one can begin,
// and an id row names it until an operator retries or discards it. That row takes over the row of a job. The text of any other
// message stays in its conversation, so a recall or a deletion removes it as usual. The row outlives that, so no failure goes
// unnoticed.
//
//	f at → SetAsideMessage    listed in the index F
//	c at → SetAsideMessage    the id's holder is to try it again; listed in the index Q from Format11 on
//
// An attribute of the message itself tells its sender of the failure, also after the message was discarded:
//
//	m seq f id → Verdict      owns the change of a Retry
const (
	rowSetAside      = 'f'
	rowRetry         = 'c'
	indexOfSetAside  = 'F'
	attributeVerdict = 'f'
)

// SetAsideMessage names a message that an id has set aside.
type SetAsideMessage struct {
	Failed `cbor:"1,keyasint"` // see Failed.outcome

	With Address `cbor:"2,keyasint"`
	Seq  Seq     `cbor:"3,keyasint"`
	Time int64   `cbor:"4,keyasint,omitempty"` // when it was set aside, in milliseconds; set by the store

	Job *queuedJob `cbor:"5,keyasint,omitempty"` // set by the store, unless the message had no row in the queue
}

// Verdict is what the sender learns of a message that was set aside or has expired, and of a job with a key.
type Verdict struct {
	Failed   `cbor:"1,keyasint"`
	Retrying bool `cbor:"2,keyasint,omitempty"`
	// State is wire.MessageDone or one of the constants beside it. It is empty while a chat message is set aside or retried.
	State string `cbor:"3,keyasint,omitempty"`
}

// Name returns the name of the message.
func (m *SetAsideMessage) Name() JobName { return JobName{m.At, m.With, m.Seq} }

// Waiting returns the message as a job. ok is false if it had no row in the queue.
func (m *SetAsideMessage) Waiting(id wire.ClientID) (_ WaitingJob, ok bool, _ error) {
	if m.Job == nil {
		return WaitingJob{}, false, nil
	}
	job, err := m.Job.waiting(id, m.At)
	return job, true, err
}

// Op returns an op for the message:
//
//	SetAside  its last attempt has failed
//	Retry     an operator wants it tried again; Gone if the message has been deleted or committed
//	Discard   an operator gives it up
//	Retried   it is done after a Retry, in a store that may not have Format11 yet
//
// Retry and Discard answer Superseded if the message is not set aside at present.
func (m SetAsideMessage) Op(kind Kind, id wire.ClientID) Op {
	return Op{Kind: kind, Tenant: id.Tenant, From: id.ID, To: m.With, Seq: m.Seq, ID: uint64(m.At), Payload: encoded(m.outcome())}
}

func verdictKey(id string, seq Seq) []byte { return append(messageKey(seq, attributeVerdict), id...) }

func (d *Txn[K]) needSetAside(o *Op) {
	d.needMessage(o)
	d.needMembers(o)
	d.needIDRow(o.From, keyAt(rowSetAside, At(o.ID)))
	d.needIDRow(o.From, keyAt(rowRetry, At(o.ID)))
	if o.Kind == Retry && o.Seq != 0 {
		d.needHead(d.conv, jobCopyKey(o.Seq))
	}
	if o.Queueing != nil {
		d.needJob(o.From, JobName{At: At(o.ID), Seq: o.Seq})
		d.needIDRow(o.From, jobRecordKey(o.Queueing.Key))
	}
}

func (d *Txn[K]) hasText(seq Seq) bool {
	c := d.Named[Place[K]{d.conv, seq}]
	return c != nil && !c.Gone
}

// setAside ignores a message that is finished or marked as read, unless it is being retried. It is done then, or this op is a
// repeat. No quota applies, because a message that cannot be set aside would block its id.
func (d *Txn[K]) setAside(o *Op) Answer {
	at, member := At(o.ID), d.Members[d.maker(o)]
	job, isRetry := d.waitingJob(o.From, at)
	m := SetAsideMessage{Failed: *decoded[Failed](o.Payload), With: o.To, Seq: o.Seq, Time: d.Time.UnixMilli(), Job: job}
	if m.Committed {
		d.reviseRecord(o.From, o.Queueing.Key, Verdict{State: wire.MessageFailed, Failed: m.Failed})
	} else if job == nil && !isRetry && (o.Seq == 0 || member != nil && member.Read >= o.Seq) {
		return Answer{Code: wire.OK}
	}
	m.Until = 0
	row := IDRow{Value: encoded(m), Index: []byte{indexOfSetAside}}
	for _, key := range [][]byte{keyAt(rowJob, at), keyAt(rowRetry, at)} {
		if former := d.idRow(o.From, key); former != nil {
			row.Party = former.Party
			d.dropIDRow(o.From, key)
		}
	}
	d.putIDRow(o.From, keyAt(rowSetAside, at), row)
	d.recordKey(o.From, at, job, Verdict{State: wire.MessageFailed, Failed: m.Failed}, false)
	d.unlinkDueJob(o.From, at, job) // the record that says that the job has begun may expire now
	if o.Queueing != nil {
		d.dropFailure(o.From, at)
	}
	if d.hasText(o.Seq) {
		d.putAttribute(d.conv, Attribute{Key: verdictKey(o.From, o.Seq), Value: encoded(Verdict{Failed: m.Failed})})
	}
	if member == nil || o.Seq == 0 { // the id only visits the group, or the job is no chat message
		return Answer{Code: wire.OK}
	}
	return d.read(&Op{Kind: Read, Tenant: o.Tenant, From: o.From, To: o.To, Sender: o.Sender, Seq: o.Seq, Withheld: o.Withheld})
}

// retry makes a change, which tells the id's node, or has the writer open the id.
func (d *Txn[K]) retry(o *Op) Answer {
	at := At(o.ID)
	row := d.idRow(o.From, keyAt(rowSetAside, at))
	if row == nil {
		return Answer{Code: wire.Superseded}
	}
	m := decoded[SetAsideMessage](row.Value)
	job := m.Job
	if m.Committed || !d.hasText(o.Seq) && (job == nil || job.Seq != 0 && d.attribute(d.conv, jobCopyKey(job.Seq)) == nil) {
		return Answer{Code: wire.Gone}
	}
	d.dropIDRow(o.From, keyAt(rowSetAside, at))
	if row.Index = nil; job != nil || d.hasTotals() {
		row.Index = []byte{indexOfJobs}
	}
	d.putIDRow(o.From, keyAt(rowRetry, at), *row)
	d.recordKey(o.From, at, job, Verdict{State: wire.MessageWaiting, Retrying: true}, false)
	if !d.hasText(o.Seq) {
		return Answer{Code: wire.OK, At: d.tellHolder(wire.ClientID{Tenant: o.Tenant, ID: o.From})}
	}
	c := d.add(Op{Kind: Retry, Tenant: o.Tenant, From: o.From, To: o.To, Seq: o.Seq}, Place[K]{Conversation: d.conv})
	d.putAttribute(d.conv, Attribute{Key: verdictKey(o.From, o.Seq), Value: encoded(Verdict{Retrying: true}), At: c.At})
	return Answer{wire.OK, o.Seq, c.At}
}

func (d *Txn[K]) discard(o *Op) Answer {
	at := At(o.ID)
	row := d.idRow(o.From, keyAt(rowSetAside, at))
	if row == nil {
		return Answer{Code: wire.Superseded}
	}
	d.dropIDRow(o.From, keyAt(rowSetAside, at))
	if m := decoded[SetAsideMessage](row.Value); m.Job != nil {
		d.dropJobParts(o.From, at, m.Job)
		d.recordKey(o.From, at, m.Job, Verdict{State: wire.MessageFailed, Failed: m.Failed}, true)
	}
	return Answer{Code: wire.OK}
}

func (d *Txn[K]) retried(o *Op) Answer {
	if key := keyAt(rowRetry, At(o.ID)); d.idRow(o.From, key) != nil {
		d.dropIDRow(o.From, key)
		d.dropAttribute(d.conv, verdictKey(o.From, o.Seq))
	}
	return Answer{Code: wire.OK}
}

// AllSetAside is the range of the messages that are set aside in all tenants, sorted by tenant, id and position.
func AllSetAside() Keys { return Under([]byte{indexOfSetAside}) }

// SetAsideWithPrefix is the part of AllSetAside for the ids of a tenant that begin with prefix.ID.
func SetAsideWithPrefix(prefix wire.ClientID) Keys { return indexWithPrefix(indexOfSetAside, prefix) }

// SetAsideOf is the part for one id.
func SetAsideOf(id wire.ClientID) Keys { return Under(append(SetAsideWithPrefix(id).From, 0)) }

// Progress is how far the recipient of a direct message has got with it.
type Progress struct {
	Verdict    *Verdict   // nil unless the chat message was set aside or has expired
	HasReceipt bool       // the recipient has finished the chat message, whether or not that is marked as read
	Devices    []Attempts // of each of the recipient's ids
}

// ReadProgress takes an op that names the message as its sender sees it.
func ReadProgress(ask Asking, o *Op) (p Progress, _ error) {
	recipient := wire.ClientID{Tenant: o.Tenant, ID: o.To.Name}
	found, err := askRanges(ask, AttributesQuery{Ranges: []AttributeRange{
		{Namespace: NamespaceOf(o), Keys: Under(messageKey(o.Seq, attributeVerdict)), Most: 1},
		{Namespace: NamespaceOf(o), Keys: Only(receiptKey(recipient.ID, o.Seq))},
		{Namespace: namespaceOfID(recipient), Keys: Under(idRowKey(recipient.ID, []byte{rowAttempts})), Most: MaxPage},
	}})
	if err != nil {
		return p, err
	}
	for _, n := range found[0] {
		p.Verdict = decoded[Verdict](n.Value)
	}
	p.HasReceipt = len(found[1]) > 0
	for _, row := range keyedIDRows(found[2]) {
		p.Devices = append(p.Devices, *decoded[Attempts](row.Value))
	}
	return p, nil
}
