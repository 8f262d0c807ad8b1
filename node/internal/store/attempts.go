package store

import (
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
const rowAttempts = 'a'

const (
	// attemptsLast is how long a record stays at least. Its index entry changes only once in that time.
	attemptsLast = time.Hour
	// attemptsRecheck is how long an expired record stays if its id still has messages to do.
	attemptsRecheck = 24 * time.Hour
)

// MaxReserved is how many messages one Reserve can name: its answer has a bit for each.
const MaxReserved = 64

// Attempts says which stored messages an id has tried. Messages that are marked as read no longer matter.
//
// Invariant: no handler has begun a message above Reserved.
type Attempts struct {
	Holder   wire.Epoch `cbor:"1,keyasint,omitempty"` // of the session that wrote the record
	Reserved At         `cbor:"2,keyasint,omitempty"` // the messages up to here may have begun
	Begun    At         `cbor:"3,keyasint,omitempty"` // those up to here have; the holder may still give the others back
	Failures []Failed   `cbor:"4,keyasint,omitempty"` // of the messages that have failed, or are being tried again
}

// Failed describes the attempts at one message.
type Failed struct {
	At       At     `cbor:"1,keyasint"`
	Attempts int    `cbor:"2,keyasint"`
	Error    string `cbor:"3,keyasint,omitempty"` // of the last one
	Until    int64  `cbor:"4,keyasint,omitempty"` // the next one waits until this time of the cluster, in milliseconds
}

// FailureOf returns the entry of a message, or nil.
func (a *Attempts) FailureOf(at At) *Failed {
	if i := slices.IndexFunc(a.Failures, func(f Failed) bool { return f.At == at }); i >= 0 {
		return &a.Failures[i]
	}
	return nil
}

func attemptsKey(id string) []byte {
	return append([]byte{rowAttempts}, strings.TrimPrefix(id, UserOf(id))...)
}

// ReserveOp returns the op that stores an id's record. former is the Holder of the record that the session has read.
//
// The answer is Superseded if a later session has written the record. Otherwise bit i of its Seq says that messages[i]
// has been recalled or deleted, and must not begin.
func ReserveOp(id wire.ClientID, a Attempts, former wire.Epoch, messages []Ref) Op {
	o := OpOfID(Reserve, id)
	o.Payload, o.Sender, o.ID, o.Refs = encoded(a), uint64(a.Holder), uint64(former), messages
	return o
}

func checkReserve(o *Op) error {
	if len(o.Refs) > MaxReserved {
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

// reserve compares the epochs only if the record has changed since the session read it. A store may outlive its cluster,
// and then has higher epochs than the next cluster.
func (d *Txn[K]) reserve(o *Op) Answer {
	user, key := UserOf(o.From), attemptsKey(o.From)
	if row := d.idRow(user, key); row != nil {
		if holder := uint64(decoded[Attempts](row.Value).Holder); holder > o.Sender && holder != o.ID {
			return Answer{Code: wire.Superseded}
		}
	}
	d.putIDRow(user, key, IDRow{Value: o.Payload, Index: expiryIndex(d.Time.Truncate(attemptsLast).Add(2 * attemptsLast))})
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
			switch a := decoded[Attempts](row.Value); {
			case c.At <= a.Begun:
				return Answer{Code: wire.Refused}
			case c.At <= a.Reserved:
				return Answer{Code: wire.Busy}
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

// Work is what an id's rows say about its stored messages.
type Work struct {
	Attempts
	Retries []SetAsideMessage // the oldest of those that an operator wants tried again
}

// MaxRetries bounds Work.Retries.
const MaxRetries = 100

// ReadWork returns the Work of an id.
func ReadWork(ask Asking, id wire.ClientID) (w Work, _ error) {
	found, err := askRanges(ask, AttributesQuery{Ranges: []AttributeRange{
		{Namespace: namespaceOfID(id), Keys: Only(idRowKey(id.User(), attemptsKey(id.ID)))},
		{Namespace: namespaceOfID(id), Keys: Under(idRowKey(id.ID, []byte{rowRetry})), Most: MaxRetries},
	}})
	if err != nil {
		return w, err
	}
	for _, row := range keyedIDRows(found[0]) {
		w.Attempts = *decoded[Attempts](row.Value)
	}
	for _, row := range keyedIDRows(found[1]) {
		w.Retries = append(w.Retries, *decoded[SetAsideMessage](row.Value))
	}
	return w, nil
}

// ReadPendingWork is ReadWork that also reports whether the id has a message that is unread, or is to be tried again.
func ReadPendingWork(ask Asking, id wire.ClientID) (w Work, pending bool, err error) {
	if w, err = ReadWork(ask, id); err != nil || len(w.Retries) > 0 {
		return w, true, err
	}
	reply, err := ask(SyncQuery{Tenant: id.Tenant, User: id.User()})
	return w, slices.ContainsFunc(reply.Heads, func(h Head) bool { return h.Unread > 0 }), err
}

// expiryOfAttempts returns what is to become of an expired record. If a holder reserves a message after this read, the
// record gets another index entry, and the op changes nothing.
//
// The store knows of no unread messages in a group that the id has only joined, and need not. Such a message reaches the
// next holder only through a replay list, which keeps it for about a minute, and each attempt renews the record.
func expiryOfAttempts(ask Asking, entry IndexEntry) (expiring, error) {
	id := wire.ClientID{Tenant: entry.ID.Tenant, ID: entry.ID.ID + string(entry.Key[1:])}
	_, pending, err := ReadPendingWork(ask, id)
	return expiring{Key: entry.Key, Index: entry.Index, Postpone: pending}, err
}

// workRules has the methods of a Txn for the stored messages of ids: see txnRules.
type workRules interface {
	needReserve(*Op)
	needCancel(*Op)
	needSetAside(*Op)
	needWake(*Op)

	reserve(*Op) Answer
	cancel(*Op) Answer
	setAside(*Op) Answer
	retry(*Op) Answer
	discard(*Op) Answer
	retried(*Op) Answer
	wake(*Op) Answer
}
