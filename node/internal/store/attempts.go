package store

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
)

// Before the holder of an id begins a stored message, its node records that in the store. So the next holder knows
// which messages may have been tried, also after a crash, and a sender can cancel exactly those that have not.
//
// The record is an id row. It belongs to the id's user, because a Cancel must see those of all devices. It expires
// soon after its last write, once the id has no message left to do: see Expiries.
const (
	rowAttempts    = 'a'
	indexOfFailing = 'Y'
)

const (
	// attemptsLast is how long a record stays at least. Its index entry changes only once in that time.
	attemptsLast = time.Hour
	// attemptsRecheck is how long an expired record stays if its id still has messages to do.
	attemptsRecheck = 24 * time.Hour
)

// MaxReserved is how many messages one Reserve can name: its answer has a bit for each.
const MaxReserved = 64

// Attempts says which stored messages an id has tried. Messages that are finished no longer matter.
//
// Invariant: no handler has begun a message above Reserved that was stored after Until.
type Attempts struct {
	Holder   wire.Epoch `cbor:"1,keyasint,omitempty"` // of the session that wrote the record
	Reserved At         `cbor:"2,keyasint,omitempty"` // the messages up to here may have begun
	Begun    At         `cbor:"3,keyasint,omitempty"` // those up to here have; the holder may still give the others back
	Failures []Failed   `cbor:"4,keyasint,omitempty"` // of the messages that have failed, or are being tried again
	// Until reserves the messages that are stored up to this time of the cluster, in milliseconds, except scheduled jobs.
	// It belongs to Format11.
	Until int64 `cbor:"5,keyasint,omitempty"`
}

// Failed describes the attempts at one message.
type Failed struct {
	At       At     `cbor:"1,keyasint"`
	Attempts int    `cbor:"2,keyasint"`
	Error    string `cbor:"3,keyasint,omitempty"` // of the last one
	Until    int64  `cbor:"4,keyasint,omitempty"` // the next one waits until this time of the cluster, in milliseconds

	// Only an entry of Attempts.Failures has the next four fields.

	Name JobName `cbor:"5,keyasint,omitzero"`
	// An attempt is recorded before it begins, with the error HolderEnded. Earlier is then the error of the attempt before.
	Earlier string `cbor:"6,keyasint,omitempty"`
	// Deaths counts the last attempts in a row during which the holder's process has died. Alone counts those of them during
	// which the process had no other message that was under the same suspicion.
	Deaths int `cbor:"7,keyasint,omitempty"`
	Alone  int `cbor:"8,keyasint,omitempty"`

	// Committed says that the handler has refused the message after its commit. It is then set aside only to be reported, and
	// cannot be tried again. That belongs to Format11.
	Committed bool `cbor:"9,keyasint,omitempty"`
	// Since is when the first attempt failed, in milliseconds, or 0. Only an entry of Attempts.Failures has it, from Format11 on.
	Since int64 `cbor:"10,keyasint,omitempty"`
}

// HolderEnded is the error of an attempt whose holder has reported nothing.
const HolderEnded = "the holder ended while it had the message"

// MaxDeathsAlone is the value of Failed.Alone from which a message waits for an operator.
const MaxDeathsAlone = 3

// IsBlocked reports whether the message and its id wait for an operator.
func (f *Failed) IsBlocked() bool { return f.Alone >= MaxDeathsAlone }

// LastError returns the last error that is known to be true.
func (f *Failed) LastError() string {
	if f.Error == HolderEnded {
		return f.Earlier
	}
	return f.Error
}

// outcome returns what lasts after the last attempt.
func (f *Failed) outcome() Failed {
	return Failed{At: f.At, Attempts: f.Attempts, Error: f.Error, Committed: f.Committed}
}

// cancellation returns OK if no handler can have begun a message, Refused if one has, and Busy if that is not decided yet.
func (a *Attempts) cancellation(at At, stored int64) wire.Code {
	switch {
	case at <= a.Begun:
		return wire.Refused
	case at <= a.Reserved, stored <= a.Until:
		return wire.Busy
	}
	return wire.OK
}

// mayBeRunning reports whether the last attempt at a message has begun, and has no outcome.
func (a *Attempts) mayBeRunning(at At) bool {
	f := a.FailureOf(at)
	return at <= a.Begun && (f == nil || f.Error == HolderEnded)
}

// FailureOf returns the entry of a message, or nil.
func (a *Attempts) FailureOf(at At) *Failed {
	if i := slices.IndexFunc(a.Failures, func(f Failed) bool { return f.At == at }); i >= 0 {
		return &a.Failures[i]
	}
	return nil
}

// firstFailure returns the entry of the oldest message that has been tried, or nil.
func (a *Attempts) firstFailure() (first *Failed) {
	for i := range a.Failures {
		if f := &a.Failures[i]; f.Attempts > 0 && (first == nil || f.At < first.At) {
			first = f
		}
	}
	return first
}

func attemptsKey(id string) []byte {
	return append([]byte{rowAttempts}, strings.TrimPrefix(id, UserOf(id))...)
}

// idOfAttempts is the reverse of attemptsKey.
func idOfAttempts(row IDRowName) wire.ClientID {
	return wire.ClientID{Tenant: row.ID.Tenant, ID: row.ID.ID + string(row.Key[1:])}
}

func byPosition(a, b Failed) int { return cmp.Compare(a.At, b.At) }

// attemptsOf returns the record of an id, which is empty if there is none.
func (d *Txn[K]) attemptsOf(id string) *Attempts {
	if row := d.idRow(UserOf(id), attemptsKey(id)); row != nil {
		return decoded[Attempts](row.Value)
	}
	return new(Attempts)
}

func (d *Txn[K]) expiryOfNewAttempts() []byte {
	return expiryIndex(d.Time.Truncate(attemptsLast).Add(2 * attemptsLast))
}

// putAttempts lists a record with a failure in the index Y. It then does not expire.
func (d *Txn[K]) putAttempts(id string, a *Attempts) {
	row := IDRow{Value: encoded(a), Index: d.expiryOfNewAttempts()}
	if a.firstFailure() != nil {
		row.Index = []byte{indexOfFailing}
	}
	d.putIDRow(UserOf(id), attemptsKey(id), row)
}

func (d *Txn[K]) dropFailure(id string, at At) {
	if a := d.attemptsOf(id); a.FailureOf(at) != nil {
		a.Failures = slices.DeleteFunc(a.Failures, func(f Failed) bool { return f.At == at })
		d.putAttempts(id, a)
	}
}

// Reservation replaces the record of an id. The answer is Superseded if a later session has written the record. Otherwise
// bit i of its Seq says that Messages[i] must not begin, because it is finished, recalled or deleted.
type Reservation struct {
	Attempts `cbor:"1,keyasint"`

	Former   wire.Epoch `cbor:"2,keyasint,omitempty"` // the Holder of the record that the session has read
	Messages []JobName  `cbor:"3,keyasint,omitempty"`
}

// Op returns the op for an id. Its answer also has the store's last change: see Attempts.Until.
func (r *Reservation) Op(id wire.ClientID) Op {
	o := OpOfID(ReserveJobs, id)
	o.Payload = encoded(r)
	return o
}

// OpWithoutQueue is Op for a store that may not have Format11 yet.
func (r *Reservation) OpWithoutQueue(id wire.ClientID) Op {
	o := OpOfID(Reserve, id)
	o.Payload, o.Sender, o.ID = encoded(r.Attempts), uint64(r.Holder), uint64(r.Former)
	for _, m := range r.Messages {
		o.Refs = append(o.Refs, Ref{Kind: m.With.Kind, To: m.With.Name, Seq: uint64(m.Seq)})
	}
	return o
}

func checkReserve(o *Op) error {
	if len(o.Refs) > MaxReserved || o.Kind == ReserveJobs && len(decoded[Reservation](o.Payload).Messages) > MaxReserved {
		return errors.New("the op names too many messages")
	}
	return nil
}

func (d *Txn[K]) placeOf(o *Op, r Ref) Place[K] {
	return Place[K]{d.conversation(o.Tenant, UserOf(o.From), Address{r.Kind, r.To}), Seq(r.Seq)}
}

func (d *Txn[K]) needReserve(o *Op) {
	d.needIDRow(UserOf(o.From), attemptsKey(o.From))
	for _, r := range o.Refs {
		d.Named[d.placeOf(o, r)] = nil
	}
}

// isSuperseded compares the epochs only if the record has changed since the session read it. A store may outlive its cluster,
// and then has higher epochs than the next cluster.
func (d *Txn[K]) isSuperseded(id string, holder, former wire.Epoch) bool {
	last := d.attemptsOf(id).Holder
	return last > holder && last != former
}

func (d *Txn[K]) needReservation(o *Op) {
	d.needIDRow(UserOf(o.From), attemptsKey(o.From))
	r := decoded[Reservation](o.Payload)
	for _, m := range r.Messages {
		d.needWaiting(o.From, m)
	}
	for _, f := range r.Failures {
		d.needWaiting(o.From, f.Name)
	}
}

func (d *Txn[K]) needWaiting(id string, m JobName) {
	d.needIDRow(id, keyAt(rowRetry, m.At))
	if d.needIDRow(id, keyAt(rowJob, m.At)); m.Seq != 0 {
		conv := d.conversation(d.tenant, UserOf(id), m.With)
		d.Named[Place[K]{conv, m.Seq}] = nil
		d.needHead(conv, jobCopyKey(m.Seq))
		d.needHead(conv, receiptKey(id, m.Seq))
	}
}

// reserveJobs ignores the failure of a message that has ended. A node reports one if the holder dies while its commit is on
// the way, and the id may never have another holder to clear it.
func (d *Txn[K]) reserveJobs(o *Op) Answer {
	r := decoded[Reservation](o.Payload)
	if d.isSuperseded(o.From, r.Holder, r.Former) {
		return Answer{Code: wire.Superseded}
	}
	r.Failures = slices.DeleteFunc(r.Failures, func(f Failed) bool { return f.Name.At != 0 && !d.isWaiting(o.From, f.Name) })
	d.putAttempts(o.From, &r.Attempts)
	answer := Answer{Code: wire.OK, At: d.Last}
	for i, m := range r.Messages {
		if !d.isWaiting(o.From, m) {
			answer.Seq |= 1 << i
		}
	}
	return answer
}

// isWaiting reports whether a message that needWaiting has named is still to be handled.
func (d *Txn[K]) isWaiting(id string, m JobName) bool {
	hasRow := d.idRow(id, keyAt(rowJob, m.At)) != nil
	if m.Seq == 0 {
		return hasRow || d.idRow(id, keyAt(rowRetry, m.At)) != nil
	}
	conv := d.conversation(d.tenant, UserOf(id), m.With)
	if d.attribute(conv, jobCopyKey(m.Seq)) != nil && id == UserOf(id) {
		return true
	}
	c := d.Named[Place[K]{conv, m.Seq}]
	return !hasRow && c != nil && !c.Gone && d.attribute(conv, receiptKey(id, m.Seq)) == nil
}

func (d *Txn[K]) reserve(o *Op) Answer {
	if d.isSuperseded(o.From, wire.Epoch(o.Sender), wire.Epoch(o.ID)) {
		return Answer{Code: wire.Superseded}
	}
	d.putIDRow(UserOf(o.From), attemptsKey(o.From), IDRow{Value: o.Payload, Index: d.expiryOfNewAttempts()})
	var gone Seq
	for i, r := range o.Refs {
		if c := d.Named[d.placeOf(o, r)]; c == nil || c.Gone {
			gone |= 1 << i
		}
	}
	return Answer{Code: wire.OK, Seq: gone}
}

// A Cancel is a Recall on the condition that the recipient has not begun the message. Its answer is Refused if the
// recipient has, and Busy if that is not decided yet.

func (d *Txn[K]) needCancel(o *Op) {
	d.needMessage(o)
	d.needMembers(o)
	d.needIDRows(o.To.Name, []byte{rowAttempts})
}

func (d *Txn[K]) cancel(o *Op) Answer {
	if c := d.Named[Place[K]{d.conv, o.Seq}]; !c.Gone && !c.Withheld {
		if recipient := d.Members[d.other(o)]; recipient == nil || recipient.Read >= o.Seq {
			return Answer{Code: wire.Refused}
		}
		for _, row := range d.idRows(o.To.Name, []byte{rowAttempts}) {
			if code := decoded[Attempts](row.Value).cancellation(c.At, c.Time.UnixMilli()); code != wire.OK {
				return Answer{Code: code}
			}
		}
	}
	recall := *o
	recall.Kind = Recall
	return d.recall(&recall)
}

func checkCancel(o *Op) error {
	if o.To.Kind != wire.ToClient {
		return errors.New("only a message to one recipient can be cancelled")
	}
	return nil
}

// expiryOfAttempts returns what is to become of an expired record. If a holder reserves a message after this read, the
// record gets another index entry, and the op changes nothing.
//
// The store knows of no unread messages in a group that the id has only joined, and need not. Such a message reaches the
// next holder only through a replay list, which keeps it for about a minute, and each attempt renews the record.
func expiryOfAttempts(ask Asking, entry IndexEntry) (expiring, error) {
	_, pending, err := ReadPendingWork(ask, idOfAttempts(entry.IDRowName), true)
	return expiring{Key: entry.Key, Index: entry.Index, Postpone: pending}, err
}

// workRules has the methods of a Txn for the stored messages of ids: see txnRules.
type workRules interface {
	needReserve(*Op)
	needCancel(*Op)
	needSetAside(*Op)
	needWake(*Op)
	needQueue(*Op)
	needReservation(*Op)
	needFinish(*Op)
	needCancelJob(*Op)
	needFailing(*Op)

	reserve(*Op) Answer
	cancel(*Op) Answer
	setAside(*Op) Answer
	retry(*Op) Answer
	discard(*Op) Answer
	retried(*Op) Answer
	wake(*Op) Answer
	openQueue(*Op) Answer
	reserveJobs(*Op) Answer
	finish(*Op) Answer
	cancelJob(*Op) Answer
	revisit(*Op) Answer
	giveUp(*Op) Answer
}
