package store

import (
	"cmp"
	"encoding/binary"

	"imroute/mesh/wire"
)

// A job is a stored direct message to an id of a kind, or to an id that has been held with Sync. It is a row of its id
// until it is finished, so neither retention nor the deletion of a program that has sent it takes it away.
//
//	j at → queuedJob    listed in the index Q
//	q → Queue           only of an id without a kind
//
// A program's job for an id of a kind is in no conversation, and has no Seq. Its row has the message, and a change of the
// kind Queued tells the id's node of it. Every other job is also a chat message. Its row then names that message, and the
// conversation has a copy which a recall or an edit can find by the message's number:
//
//	q seq → the message    on the conversation's namespace
//
// Some messages to such ids have no row, and wait in their conversation until they are marked as read: those to groups or
// to one device, streamed ones, and those from before the id had a queue. All rows belong to Format11.
const (
	rowJob           = 'j'
	indexOfJobs      = 'Q'
	attributeJobCopy = 'q'
)

var (
	queueKey = []byte{'q'}
	// firstQueueingKey is an attribute of the store's namespace. It has the last change before the first message with a Queueing.
	firstQueueingKey = []byte{'J'}
)

// Queueing is what a node knows of a direct message that may be a job. In a Read, it says who makes the mark.
type Queueing struct {
	OfKind bool `cbor:"1,keyasint,omitempty"` // the recipient is an id of a kind
	// ByProgram says that the sender is a server, a back end or a program's own id, and stands for no person.
	ByProgram bool `cbor:"2,keyasint,omitempty"`
	InChat    bool `cbor:"3,keyasint,omitempty"` // the job must also be a chat message

	// Key is the number that a request with the same key and owner has, or 0 for a message without a key.
	Key    uint64 `cbor:"4,keyasint,omitempty"`
	Digest uint64 `cbor:"5,keyasint,omitempty"`
	// ChosenID says that a back end has chosen the id of a message without a key, and may repeat it as late as a key.
	ChosenID bool `cbor:"6,keyasint,omitempty"`
	// Sent is the cluster's time at this attempt, in milliseconds. It is 0 for a scheduled message, which is sent only once.
	Sent int64 `cbor:"7,keyasint,omitempty"`
	// Period is that of the receipt which a request with Key would get now: see request_keys.go. With 0, none is looked for.
	Period uint64 `cbor:"8,keyasint,omitempty"`
}

// Queue says that an id without a kind takes jobs.
type Queue struct {
	ForUser bool `cbor:"1,keyasint,omitempty"` // the id stands for a person or a device, who may also read its chats elsewhere
	Private bool `cbor:"2,keyasint,omitempty"` // it does not, and takes no uninvited messages
}

// queuedJob is the value of a job's row.
type queuedJob struct {
	Message []byte `cbor:"1,keyasint,omitempty"` // as AppendChange writes it; nil for a chat message
	With    string `cbor:"2,keyasint,omitempty"` // the sender of a chat message
	Seq     Seq    `cbor:"3,keyasint,omitempty"`
	Time    int64  `cbor:"4,keyasint,omitempty"` // when it was stored, in milliseconds

	Key      uint64 `cbor:"5,keyasint,omitempty"` // see job_records.go
	Digest   uint64 `cbor:"6,keyasint,omitempty"`
	Schedule uint64 `cbor:"7,keyasint,omitempty"` // see due_jobs.go
}

func keyAt(row byte, at At) []byte { return binary.BigEndian.AppendUint64([]byte{row}, uint64(at)) }

// positionIn is the reverse of keyAt.
func positionIn(key []byte) At { return At(binary.BigEndian.Uint64(key[len(key)-8:])) }

func jobCopyKey(seq Seq) []byte { return keyAt(attributeJobCopy, At(seq)) }

// Op returns the op that gives an id a queue.
func (q Queue) Op(id wire.ClientID) Op {
	o := OpOfID(OpenQueue, id)
	o.Payload = encoded(q)
	return o
}

func (d *Txn[K]) needQueue(o *Op) { d.needIDRow(o.From, queueKey) }

func (d *Txn[K]) openQueue(o *Op) Answer {
	d.putIDRow(o.From, queueKey, IDRow{Value: o.Payload})
	return Answer{Code: wire.OK}
}

// queueOf returns nil for an id without a queue.
func (d *Txn[K]) queueOf(id string) *Queue {
	if row := d.idRow(id, queueKey); row != nil {
		return decoded[Queue](row.Value)
	}
	return nil
}

func (d *Txn[K]) needQueueing(o *Op) {
	d.needAttribute(*new(K), firstQueueingKey)
	d.needTotals()
	if !o.Queueing.OfKind {
		d.needIDRow(o.To.Name, queueKey)
	}
	d.needEarlierJob(o)
}

// enqueue carries out a Send that has a Queueing. due is nil unless the message was scheduled.
func (d *Txn[K]) enqueue(o *Op, due *Scheduling) Answer {
	if store := *new(K); d.attribute(store, firstQueueingKey) == nil {
		d.putAttribute(store, Attribute{Key: firstQueueingKey, Value: encoded(d.Last)})
	}
	if answer, isRepeat := d.earlierJob(o); isRepeat {
		return answer
	}
	q, queue := o.Queueing, d.queueOf(o.To.Name)
	if q.OfKind {
		queue = &Queue{}
	}
	switch {
	case queue == nil, o.Withheld, o.Streamed, o.Imported, o.HasProps:
		return d.sendChat(o)
	case queue.Private && o.Uninvited && o.Relay != wire.RelayOfFormerHolder && UserOf(o.From) != o.To.Name:
		return Answer{Code: wire.Forbidden}
	case q.ByProgram && !q.InChat && len(o.Refs) == 0 && (q.OfKind || due != nil && !queue.ForUser):
		return d.enqueueAlone(o, due)
	case UserOf(o.From) == o.To.Name: // a note to oneself is never unread
		return d.sendChat(o)
	}
	return d.enqueueWithChat(o)
}

// enqueueAlone stores a job that is no chat message.
func (d *Txn[K]) enqueueAlone(o *Op, due *Scheduling) Answer {
	if answer, isRepeat := d.earlierChat(o); isRepeat {
		return answer
	}
	if !d.take(o.Tenant, MessageBytes+len(o.Payload)+len(o.Data)) {
		return d.overQuota(o.Tenant)
	}
	c := d.add(*o, Place[K]{Conversation: d.conv})
	c.Kind, c.Queueing = Queued, &Queueing{Key: o.Queueing.Key}
	job := &queuedJob{Time: d.Time.UnixMilli(), Key: o.Queueing.Key, Digest: o.Queueing.Digest}
	if due != nil {
		c.Scheduling = &Scheduling{Key: due.Key, Due: due.Due}
		d.linkDueJob(o, due, c.At, job)
	} else if hasCounter(o) {
		d.recordCounter(o, c.At)
	}
	job.Message = AppendChange(nil, c)
	d.putJob(o.To.Name, c.At, job, "")
	return Answer{Code: wire.Stored, At: c.At}
}

// earlierChat returns the answer to a message that was stored as a chat before its recipient had a queue.
func (d *Txn[K]) earlierChat(o *Op) (_ Answer, isRepeat bool) {
	if o.JobKey != nil {
		return d.repeatOfJob(o)
	}
	if c := d.Sent[wire.MessageID{Instance: o.Sender, Counter: o.ID}]; c != nil && c.To == o.To {
		return Answer{wire.Stored, c.Seq, c.At}, true
	}
	return Answer{}, false
}

// enqueueWithChat stores a job that is also a chat message. The copy counts for the quota from the next message on.
func (d *Txn[K]) enqueueWithChat(o *Op) Answer {
	before := d.Last
	answer := d.sendChat(o)
	if d.Last == before { // a repeat, or a refusal
		return answer
	}
	c := d.fresh(answer.At)
	d.count(o.Tenant, d.putJobCopy(c))
	party := UserOf(o.From)
	job := &queuedJob{With: party, Seq: c.Seq, Time: d.Time.UnixMilli(), Key: o.Queueing.Key, Digest: o.Queueing.Digest}
	if o.Queueing.ByProgram {
		party = ""
	}
	d.putJob(o.To.Name, c.At, job, party)
	return answer
}

func (d *Txn[K]) putJob(id string, at At, job *queuedJob, party string) {
	d.addIDRow(id, keyAt(rowJob, at), IDRow{Value: encoded(job), Index: []byte{indexOfJobs}, Party: party}, ReadOften)
	d.recordKey(id, at, job, Verdict{State: wire.MessageWaiting}, false)
}

// putJobCopy returns what the copy counts for the quota.
func (d *Txn[K]) putJobCopy(c *Change) (size int) {
	size = len(c.Payload) + len(c.Data)
	d.putAttribute(d.conv, Attribute{Key: jobCopyKey(c.Seq), Value: AppendChange(nil, c), Size: size})
	return size
}

// editJobCopy follows an edit.
func (d *Txn[K]) editJobCopy(o *Op) {
	var c Change
	if n := d.attribute(d.conv, jobCopyKey(o.Seq)); n != nil && DecodeChange(&c, n.Value) == nil {
		c.Payload = o.Payload
		d.putJobCopy(&c)
	}
}

// readJobs follows a client's own read mark, which also ends the jobs up to there. A person who reads an id's messages shows
// that no holder does, so the id gets no further jobs until it is held with Sync again.
func (d *Txn[K]) readJobs(o *Op) {
	id := UserOf(o.From)
	if o.Queueing.OfKind || d.queueOf(id) != nil {
		d.dropAttributes(d.conv, Keys{jobCopyKey(0), Only(jobCopyKey(min(o.Seq, d.Tops[d.conv].Seq))).To})
	}
	if !o.Queueing.ByProgram {
		d.dropIDRow(id, queueKey)
	}
}

func fillQueued(f *wire.Frame, c *Change) {
	fillMessage(f, c)
	if s := c.Scheduling; s != nil {
		f.Schedule, f.Due = s.Key, uint64(s.Due)
	}
}

// WaitingJob is a job as ReadJobs finds it.
type WaitingJob struct {
	JobName

	Message *Change // nil for a chat message: see ReadJobCopy
}

func (j *queuedJob) name(id wire.ClientID, at At) JobName {
	return JobName{At: at, With: Address{Name: cmp.Or(j.With, id.User())}, Seq: j.Seq}
}

func (j *queuedJob) waiting(id wire.ClientID, at At) (WaitingJob, error) {
	w := WaitingJob{JobName: j.name(id, at)}
	if j.Message == nil {
		return w, nil
	}
	w.Message = new(Change)
	err := DecodeChange(w.Message, j.Message)
	w.Message.At = at
	return w, err
}

// JobPage is a part of an id's queue.
type JobPage struct {
	Jobs []WaitingJob
	Next int // how many jobs the next page should have; 0: this is the last one
}

// FirstJobs is the length of the first page. A page that is too long only costs the store, because its reply is cut.
const FirstJobs = 16

func jobRange(id wire.ClientID, after At, most int) AttributeRange {
	keys := Keys{idRowKey(id.ID, keyAt(rowJob, after+1)), Under(idRowKey(id.ID, []byte{rowJob})).To}
	return AttributeRange{namespaceOfID(id), keys, most}
}

func jobPageOf(id wire.ClientID, found []Attribute, most int) (page JobPage, _ error) {
	size := 0
	for i, row := range keyedIDRows(found) {
		job, err := decoded[queuedJob](row.Value).waiting(id, positionIn(row.Key))
		if err != nil {
			return page, err
		}
		page.Jobs, size = append(page.Jobs, job), size+len(found[i].Value)
	}
	if len(found) == most || size >= MaxReply/2 { // the other ranges of a reply that is cut are small
		page.Next = min(max(len(found)*MaxReply/size, 1), 4*most, MaxPage)
	}
	return page, nil
}

// ReadJobs returns up to most jobs of an id that follow a position.
func ReadJobs(ask Asking, id wire.ClientID, after At, most int) (JobPage, error) {
	found, err := askRanges(ask, AttributesQuery{Cut: true, Ranges: []AttributeRange{jobRange(id, after, most)}})
	if err != nil {
		return JobPage{}, err
	}
	return jobPageOf(id, found[0], most)
}

// ReadJobCopy returns a job that is also a chat message, or nil if it has been recalled, read or finished.
func ReadJobCopy(ask Asking, id wire.ClientID, job JobName) (*Change, error) {
	in := AttributeRange{Namespace: Namespace{id.Tenant, id.User(), job.With}, Keys: Only(jobCopyKey(job.Seq))}
	found, err := askRanges(ask, AttributesQuery{Ranges: []AttributeRange{in}})
	if err != nil || len(found[0]) == 0 {
		return nil, err
	}
	c := new(Change)
	err = DecodeChange(c, found[0][0].Value)
	c.At = job.At
	return c, err
}

// ReadQueue returns nil for an id without a queue.
func ReadQueue(ask Asking, id wire.ClientID) (*Queue, error) {
	rows, err := ReadNamedIDRows(ask, IDRowName{id, queueKey})
	if err != nil || rows[0] == nil {
		return nil, err
	}
	return decoded[Queue](rows[0].Value), nil
}

// JobsWithPrefix is the range for ReadIndex of the jobs that wait for the ids of a tenant that begin with prefix.ID. It is
// sorted by id and position.
func JobsWithPrefix(prefix wire.ClientID) Keys { return indexWithPrefix(indexOfJobs, prefix) }

// JobsOf is the part of that range for one id.
func JobsOf(id wire.ClientID) Keys { return Under(append(JobsWithPrefix(id).From, 0)) }

func indexWithPrefix(index byte, prefix wire.ClientID) Keys {
	return Under(append([]byte{index}, prefix.Tenant+"\x00"+prefix.ID...))
}
