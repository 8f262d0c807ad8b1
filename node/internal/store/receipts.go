package store

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// A receipt says that an id has committed a message, and has the reply. That of a stored message is an attribute of the
// message, so it lasts as long as the message can come again. A job that is no chat message needs none, because the commit deletes
// it. That of a live message is an id row:
//
//	m seq c id → the reply                    on the conversation's namespace
//	r class period name → the reply           name is the message's id, or its key
//	r class period → nothing                  listed in the index of expiries
//
// Time is divided into periods as long as the window of the class. The receipts of one period expire together when the
// next period is over, so a commit writes no index entry unless it is the id's first one in its period.
const (
	attributeReceipt = 'c'
	rowReceipt       = 'r'
	indexOfExpiries  = 'E' // E time in milliseconds
)

// The classes of live messages.
const (
	byMessageID = iota
	byKey
	receiptClasses
)

var receiptWindows = [receiptClasses]time.Duration{byMessageID: handover.RetryWindow, byKey: handover.KeyWindow}

func periodAt(class uint8, t time.Time) uint64 {
	return uint64(t.UnixMilli() / receiptWindows[class].Milliseconds())
}

// Receipt names the receipt of a message.
type Receipt struct {
	Class  uint8  `cbor:"1,keyasint,omitempty"`
	Period uint64 `cbor:"2,keyasint,omitempty"`
	Name   []byte `cbor:"3,keyasint,omitempty"`
	// Suspect says that an earlier commit is likely enough to look in the neighbouring periods too.
	Suspect bool `cbor:"4,keyasint,omitempty"`

	// A stored message has these instead.
	With Address `cbor:"5,keyasint,omitzero"`
	Seq  Seq     `cbor:"6,keyasint,omitempty"`
	At   At      `cbor:"7,keyasint,omitempty"`
	// Runs says that the holder has not finished the job. If that has left the queue, an operator has discarded it.
	Runs bool `cbor:"8,keyasint,omitempty"`

	// IsNew says that a live message has no receipt while the state has the version that the op names, so none is looked for.
	IsNew bool `cbor:"9,keyasint,omitempty"`
}

// ReceiptOf names the receipt that a message gets if it is committed now, by the cluster's time.
func ReceiptOf(m *handover.MessageName, now time.Time) *Receipt {
	if m.At != 0 {
		return &Receipt{With: AddressOf(m.Stored.Kind, m.Stored.To), Seq: Seq(m.Stored.Seq), At: At(m.At)}
	}
	r := &Receipt{Class: byKey, Name: binary.BigEndian.AppendUint64(nil, m.Key), Suspect: m.Suspect}
	if m.Key == 0 {
		r.Class, r.Name = byMessageID, binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, m.ID.Instance), m.ID.Counter)
	} else if m.Digest != 0 { // see request_keys.go
		r.Name = append(r.Name, receiptWithDigest)
	}
	r.Period = periodAt(r.Class, now)
	return r
}

func (r *Receipt) job() JobName { return JobName{r.At, r.With, r.Seq} }

// HasRecentReceipts reports whether a message without a key may have been committed within its window.
func (s *IDState) HasRecentReceipts(now time.Time) bool {
	return s.Periods[byMessageID]+1 >= periodAt(byMessageID, now)
}

func (r *Receipt) periodKey(period uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 10+len(r.Name)), rowReceipt, r.Class), period)
}

func (r *Receipt) key(period uint64) []byte { return append(r.periodKey(period), r.Name...) }

// keys returns the rows that may have the receipt of a live message. The next period counts because another node's clock
// may be a little ahead.
func (r *Receipt) keys() [][]byte {
	switch {
	case r.IsNew:
		return nil
	case r.Suspect:
		return [][]byte{r.key(r.Period), r.key(r.Period - 1), r.key(r.Period + 1)}
	}
	return [][]byte{r.key(r.Period)}
}

func receiptKey(id string, seq Seq) []byte { return append(messageKey(seq, attributeReceipt), id...) }

// putEmptyReceipt notes that an id has finished a message that the op has named, without a commit.
func (d *Txn[K]) putEmptyReceipt(id string, seq Seq) {
	if d.revisable(&Op{Seq: seq}) != nil {
		d.putAttribute(d.conv, Attribute{Key: receiptKey(id, seq)})
	}
}

// size is what a receipt counts for the quota.
func (r *Receipt) size(id string, reply []byte) int {
	switch {
	case r.Seq != 0:
		return idRowSize(receiptKey(id, r.Seq), reply)
	case r.At != 0:
		return 0
	}
	return idRowSize(r.key(r.Period), reply)
}

func (d *Txn[K]) needReceipt(id string, r *Receipt) {
	if r.Seq != 0 {
		d.Named[Place[K]{d.conv, r.Seq}] = nil
		d.needHead(d.conv, receiptKey(id, r.Seq))
	}
	if r.At != 0 {
		return
	}
	for _, key := range r.keys() {
		d.needIDRow(id, key)
	}
	if r.Class == byKey {
		d.needIDRow(id, r.jobRecordKey())
	}
}

// hasReceipt takes a job that is no chat message for committed if it has left the queue, and is not later than the last commit.
func (d *Txn[K]) hasReceipt(id string, r *Receipt, head *stateHead) bool {
	switch {
	case r.Seq != 0:
		return d.attribute(d.conv, receiptKey(id, r.Seq)) != nil
	case r.At != 0:
		return (r.At <= head.At || r.Runs) && !d.isWaiting(id, r.job())
	case r.Class == byKey && d.idRow(id, r.jobRecordKey()) != nil: // see request_keys.go
		return true
	}
	return slices.ContainsFunc(r.keys(), func(key []byte) bool { return d.idRow(id, key) != nil })
}

func (d *Txn[K]) putReceipt(id string, r *Receipt, reply []byte, head *stateHead) {
	if r.At != 0 {
		head.At = max(head.At, r.At)
		if d.revisable(&Op{Seq: r.Seq}) != nil { // otherwise the message cannot come again, and nothing would delete this
			d.putAttribute(d.conv, Attribute{Key: receiptKey(id, r.Seq), Value: reply, Size: r.size(id, reply)})
		}
		return
	}
	if r.IsNew {
		d.addIDRow(id, r.key(r.Period), IDRow{Value: reply}, ReadSeldom)
	} else {
		d.putIDRow(id, r.key(r.Period), IDRow{Value: reply})
	}
	if head.Periods[r.Class] != r.Period { // the row may exist, but then it has the same index entry
		head.Periods[r.Class] = r.Period
		expires := time.UnixMilli(int64(r.Period+2) * receiptWindows[r.Class].Milliseconds())
		d.putIDRow(id, r.periodKey(r.Period), IDRow{Index: expiryIndex(expires)})
	}
}

// ReadReceipt returns the reply that an id has committed for a message.
func ReadReceipt(ask Asking, id wire.ClientID, r *Receipt) (handover.StateResult, error) {
	switch {
	case r.Seq != 0:
		in := AttributeRange{Namespace: Namespace{id.Tenant, id.User(), r.With}, Keys: Only(receiptKey(id.ID, r.Seq))}
		stored, err := askRanges(ask, AttributesQuery{Ranges: []AttributeRange{in}})
		if err != nil || len(stored[0]) == 0 {
			return handover.StateResult{}, err
		}
		return handover.StateResult{Value: stored[0][0].Value, Done: true}, nil
	case r.At != 0:
		found, err := askRanges(ask, AttributesQuery{OnlyKeys: true, Ranges: []AttributeRange{
			{Namespace: namespaceOfID(id), Keys: Only(idRowKey(id.ID, keyAt(rowJob, r.At)))},
			{Namespace: namespaceOfID(id), Keys: Only(idRowKey(id.ID, keyAt(rowRetry, r.At)))},
		}})
		return handover.StateResult{Done: err == nil && len(found[0])+len(found[1]) == 0}, err
	}
	return readLiveReceipt(ask, id, r)
}

// readLiveReceipt looks from the receipt of a message up to the end of those of its sender, whose counter ends their names.
func readLiveReceipt(ask Asking, id wire.ClientID, r *Receipt) (handover.StateResult, error) {
	var q AttributesQuery
	for _, key := range r.keys() {
		key = idRowKey(id.ID, key)
		ofSender := Under(key[:len(key)-8])
		q.Ranges = append(q.Ranges, AttributeRange{Namespace: namespaceOfID(id), Keys: Keys{key, ofSender.To}, Most: 1})
	}
	found, err := askRanges(ask, q)
	result := handover.StateResult{IsLatest: err == nil}
	for i := range found {
		switch {
		case len(found[i]) == 0:
		case bytes.Equal(found[i][0].Key, q.Ranges[i].Keys.From):
			return handover.StateResult{Value: idRowOf(&found[i][0]).Value, Done: true}, nil
		default:
			result.IsLatest = false
		}
	}
	return result, err
}

// asksForReceipt reports whether a query reads the receipt of a stored message.
func (q AttributesQuery) asksForReceipt() bool {
	if len(q.Ranges) != 1 {
		return false
	}
	key, letter := q.Ranges[0].Keys.From, len(messageKey(0))
	return len(key) > letter && key[0] == attributeMessages && key[letter] == attributeReceipt
}

func expiryIndex(t time.Time) []byte {
	return binary.BigEndian.AppendUint64([]byte{indexOfExpiries}, uint64(t.UnixMilli()))
}

// expiring is the payload of an ExpireIDRows.
type expiring struct {
	Key   []byte `cbor:"1,keyasint"`
	Index []byte `cbor:"2,keyasint"` // the op changes nothing unless the row of Key still has this one
	// Receipts are the attributes of the period's next receipts. With More, the row of Key stays for a further op.
	Receipts Keys `cbor:"3,keyasint"`
	More     bool `cbor:"4,keyasint,omitempty"`
	// Postpone keeps a record of attempts that is still needed.
	Postpone bool `cbor:"5,keyasint,omitempty"`
}

// op takes the size of the receipts: see Touched.
func (e expiring) op(id wire.ClientID, size int) Op {
	o := OpOfID(ExpireIDRows, id)
	o.Payload, o.Seq = encoded(e), Seq(size)
	return o
}

func (d *Txn[K]) needExpiring(o *Op) {
	if key := decoded[expiring](o.Payload).Key; isOfState(key) {
		d.needIDState(o)
	} else {
		d.needIDRow(o.From, key)
	}
}

func (d *Txn[K]) expireIDRows(o *Op) Answer {
	e := decoded[expiring](o.Payload)
	switch row := d.idRow(o.From, e.Key); {
	case row == nil || !bytes.Equal(row.Index, e.Index):
	case e.Postpone:
		row.Index = expiryIndex(d.Time.Add(attemptsRecheck))
		d.putIDRow(o.From, e.Key, *row)
	case isOfState(e.Key):
		d.dropIDState(o.From)
	default:
		if !e.More {
			d.dropIDRow(o.From, e.Key)
		}
		if e.Receipts.From != nil {
			d.dropAttributes(d.namespaceOfID(o.From), e.Receipts)
		}
	}
	return Answer{Code: wire.OK}
}

// receiptsUnder returns the attributes of the rows whose keys continue the key of an expiring row.
func receiptsUnder(id string, key []byte) Keys {
	key = idRowKey(id, key)
	return Keys{Only(key).To, Under(key).To}
}

// Limits of one look at the expiries.
const (
	rowsAtOnce     = 2048 // for which other ops wait
	receiptsAtOnce = 64   // of each entry that may have some
)

// Expiries finds the receipts, empty states and records of jobs and attempts that have expired. The zero value is ready. The writer
// keeps one, so that a look does not pass the rows that it has deleted.
type Expiries struct {
	from []byte            // no entry is below it
	rest map[string][]byte // where the receipts of an entry continue, by its position
}

// Look returns ops that delete some of them. Look again once all of these have taken effect, until there are none.
// After a failure, begin with a new Expiries.
func (x *Expiries) Look(ask Asking, now time.Time) ([]Op, error) {
	keys := Keys{From: x.from, To: expiryIndex(now)}
	if x.from == nil || bytes.Compare(keys.From, keys.To) > 0 { // the cluster's time has been set back
		keys.From = []byte{indexOfExpiries}
	}
	entries, err := ReadIndex(ask, keys, StepOps)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		x.from = keys.To
		return nil, nil
	}
	x.from = entries[0].Position
	q := AttributesQuery{OnlyKeys: true}
	var ops []Op
	var others []IndexEntry
	for rows := 0; len(entries) > 0 && rows < rowsAtOnce; entries = entries[1:] {
		entry := entries[0]
		if rows++; entry.Key[0] == rowJobRecord { // no row continues its key
			ops = append(ops, expiring{Key: entry.Key, Index: entry.Index}.op(entry.ID, 0))
			continue
		}
		rows, others = rows+receiptsAtOnce, append(others, entry)
		in := AttributeRange{namespaceOfID(entry.ID), receiptsUnder(entry.ID.ID, entry.Key), receiptsAtOnce + 1}
		if rest := x.rest[string(entry.Position)]; rest != nil {
			in.Keys.From = rest
		}
		q.Ranges = append(q.Ranges, in)
	}
	if x.rest = map[string][]byte{}; len(others) == 0 {
		return ops, nil
	}
	receipts, err := askRanges(ask, q)
	if err != nil {
		return nil, err
	}
	for i, entry := range others {
		e := expiring{Key: entry.Key, Index: entry.Index, Receipts: q.Ranges[i].Keys}
		count, size := receiptsOfStep(receipts[i])
		e.More = count < len(receipts[i])
		if entry.Key[0] == rowAttempts { // the rows that continue its key are those of other devices
			if e, err = expiryOfAttempts(ask, entry); err != nil {
				return nil, err
			}
		} else if e.More {
			e.Receipts.To = receipts[i][count].Key
			x.rest[string(entry.Position)] = e.Receipts.To
		}
		ops = append(ops, e.op(entry.ID, size))
	}
	return ops, nil
}

// receiptsOfStep returns how many of some receipts one op deletes, and their size.
func receiptsOfStep(receipts []Attribute) (count, size int) {
	for ; count < min(len(receipts), receiptsAtOnce) && size < MaxTouched/2; count++ {
		size += receipts[count].Size
	}
	return count, size
}
