package store

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// A finished job leaves only what tells a repeat from a new job. These id rows expire:
//
//	k key → JobRecord                      of a job with a key; it expires only after the job is finished
//	u class period sender → Latest         the sender's last job without a key in that period
//	u class period sender counter → At     each earlier one; these go with the row above
//
// Invariant: the record of a key is in no index while its job has a row. So the rule that deletes the job's row can replace
// the record without having read it.
const (
	rowJobRecord = 'k'
	rowCounter   = 'u'
)

// counterWindow outlasts every retry of an SDK or a node.
const counterWindow = 10 * time.Minute

// JobRecord is what the store knows of the job with a key.
type JobRecord struct {
	Verdict `cbor:"1,keyasint"`

	Digest uint64 `cbor:"2,keyasint,omitempty"`
	Seq    Seq    `cbor:"3,keyasint,omitempty"` // 0 unless the job is also a chat message
}

func jobRecordKey(key uint64) []byte { return keyWith(string(rowJobRecord), key) }

// recordKey writes the record of a job, if that has a key. A finished job's record begins to expire.
func (d *Txn[K]) recordKey(id string, at At, job *queuedJob, v Verdict, finished bool) {
	if job == nil || job.Key == 0 {
		return
	}
	v.At = at
	row := IDRow{Value: encoded(JobRecord{Verdict: v, Digest: job.Digest, Seq: job.Seq})}
	if finished {
		row.Index = expiryIndex(d.Time.Add(handover.KeyWindow))
	}
	d.putIDRow(id, jobRecordKey(job.Key), row)
}

// reviseRecord changes the verdict on a finished job.
func (d *Txn[K]) reviseRecord(id string, key uint64, v Verdict) {
	if row := d.idRow(id, jobRecordKey(key)); row != nil {
		record := decoded[JobRecord](row.Value)
		record.Verdict = v
		row.Value = encoded(record)
		d.putIDRow(id, jobRecordKey(key), *row)
	}
}

// ReadJobRecord returns nil if the id has had no job with the key, or has finished it long ago.
func ReadJobRecord(ask Asking, id wire.ClientID, key uint64) (*JobRecord, error) {
	rows, err := ReadNamedIDRows(ask, IDRowName{id, jobRecordKey(key)})
	if err != nil || rows[0] == nil {
		return nil, err
	}
	return decoded[JobRecord](rows[0].Value), nil
}

// counterRows names the rows that know the counters of an op's sender.
type counterRows struct {
	latest, earlier [3][]byte // of the op's period, of the one before, and of the next, because clocks differ a little
	expires         time.Time
}

func windowOf(q *Queueing) (class uint64, window time.Duration) {
	if q.ChosenID {
		return 1, handover.KeyWindow
	}
	return 0, counterWindow
}

func counterRowsOf(o *Op) (rows counterRows) {
	class, window := windowOf(o.Queueing)
	period := uint64(o.Queueing.Sent / window.Milliseconds())
	for i, period := range [...]uint64{period, period - 1, period + 1} {
		rows.latest[i] = keyWith(string(rowCounter), class<<63|period, o.Sender)
		rows.earlier[i] = keyWith(string(rows.latest[i]), o.ID)
	}
	rows.expires = time.UnixMilli(int64(period+2) * window.Milliseconds())
	return rows
}

// hasCounter reports whether only the rows of counters can tell that a message is a repeat.
func hasCounter(o *Op) bool {
	q := o.Queueing
	return q.Key == 0 && q.OfKind && q.ByProgram && q.Sent != 0
}

// rowsOfEarlierJob returns the keys of the recipient's rows that show whether a message has been stored as a job, or
// committed as a request.
func rowsOfEarlierJob(o *Op) [][]byte {
	switch {
	case o.Queueing.Key != 0:
		return append([][]byte{jobRecordKey(o.Queueing.Key)}, o.Queueing.receiptKeys()...)
	case hasCounter(o):
		rows := counterRowsOf(o)
		return append(rows.latest[:], rows.earlier[:]...)
	}
	return nil
}

func (d *Txn[K]) needEarlierJob(o *Op) {
	for _, key := range rowsOfEarlierJob(o) {
		d.needIDRow(o.To.Name, key)
	}
}

// earlierJob returns the answer to a message that repeats a job, or that a later job of its sender has overtaken.
func (d *Txn[K]) earlierJob(o *Op) (_ Answer, isRepeat bool) {
	keys := rowsOfEarlierJob(o)
	return answerOfEarlierJob(o, len(keys), func(i int) *IDRow { return d.sharedIDRow(o.To.Name, keys[i]) })
}

// answerOfEarlierJob looks at the rows that rowsOfEarlierJob names, as far as it needs them.
func answerOfEarlierJob(o *Op, rows int, rowAt func(int) *IDRow) (answer Answer, isRepeat bool) {
	const periods = len(counterRows{}.latest)
	for i := range rows {
		if o.Queueing.Key == 0 && i >= periods && answer.Code == wire.None { // the sender has stored no later job
			break
		}
		switch row := rowAt(i); {
		case row == nil:
		case o.Queueing.Key != 0 && i > 0:
			return o.Queueing.answerAfterRequest(row), true
		case o.Queueing.Key != 0:
			record := decoded[JobRecord](row.Value)
			if record.Digest != o.Queueing.Digest {
				return Answer{Code: wire.BadRequest}, true
			}
			return Answer{wire.Stored, record.Seq, record.At}, true
		case i >= periods:
			return Answer{Code: wire.Stored, At: *decoded[At](row.Value)}, true
		default:
			if latest := decoded[Latest](row.Value); latest.ID == o.ID {
				return Answer{Code: wire.Stored, At: latest.At}, true
			} else if latest.ID > o.ID {
				answer.Code = wire.OutOfOrder
			}
		}
	}
	return answer, answer.Code != wire.None
}

// RepeatsJob reports whether a Send will store nothing because of an earlier job. It is false if the store cannot be read.
func RepeatsJob(ask Asking, o *Op) bool {
	if o.Kind != Send || o.Queueing == nil {
		return false
	}
	var names []IDRowName
	for _, key := range rowsOfEarlierJob(o) {
		names = append(names, IDRowName{wire.ClientID{Tenant: o.Tenant, ID: o.To.Name}, key})
	}
	if len(names) == 0 {
		return false
	}
	rows, err := ReadNamedIDRows(ask, names...)
	if err != nil {
		return false
	}
	_, isRepeat := answerOfEarlierJob(o, len(rows), func(i int) *IDRow { return rows[i] })
	return isRepeat
}

// recordCounter follows a new job without a key.
func (d *Txn[K]) recordCounter(o *Op, at At) {
	id, rows := o.To.Name, counterRowsOf(o)
	if row := d.idRow(id, rows.latest[0]); row != nil {
		former := decoded[Latest](row.Value)
		d.addIDRow(id, keyWith(string(rows.latest[0]), former.ID), IDRow{Value: encoded(former.At)}, ReadSeldom)
	}
	d.putIDRow(id, rows.latest[0], IDRow{Value: encoded(Latest{o.ID, at}), Index: expiryIndex(rows.expires)})
}
