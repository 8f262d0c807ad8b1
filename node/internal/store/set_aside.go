package store

import (
	"encoding/binary"

	"imroute/mesh/wire"
)

// A message that has failed too often is set aside: it is marked as read, so that the next one can begin, and an id row
// names it until an operator retries or discards it. The text stays in its conversation, so a recall or a deletion
// removes it as usual. The row outlives that, so no failure goes unnoticed.
//
//	f at → SetAsideMessage    listed in the index F
//	c at → SetAsideMessage    the id's holder is to try it again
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
	Failed `cbor:"1,keyasint"` // without Until

	With Address `cbor:"2,keyasint"`
	Seq  Seq     `cbor:"3,keyasint"`
	Time int64   `cbor:"4,keyasint,omitempty"` // when it was set aside, in milliseconds; set by the store

	ID wire.ClientID `cbor:"-"` // set by ListSetAside
}

// Verdict is what the sender learns of a message that was set aside.
type Verdict struct {
	Failed   `cbor:"1,keyasint"`
	Retrying bool `cbor:"2,keyasint,omitempty"`
}

// Op returns an op for the message:
//
//	SetAside  its last attempt has failed
//	Retry     an operator wants it tried again; Gone if the message has been deleted
//	Discard   an operator gives it up
//	Retried   it is done after a Retry
//
// Retry and Discard answer Superseded if the message is not set aside at present.
func (m SetAsideMessage) Op(kind Kind, id wire.ClientID) Op {
	return Op{Kind: kind, Tenant: id.Tenant, From: id.ID, To: m.With, Seq: m.Seq, ID: uint64(m.At), Payload: encoded(m.Failed)}
}

func rowOfMessage(row byte, o *Op) []byte { return binary.BigEndian.AppendUint64([]byte{row}, o.ID) }

func verdictKey(o *Op) []byte { return append(messageKey(o.Seq, attributeVerdict), o.From...) }

func (d *Txn[K]) needSetAside(o *Op) {
	d.needMessage(o)
	d.needMembers(o)
	d.needIDRow(o.From, rowOfMessage(rowSetAside, o))
	d.needIDRow(o.From, rowOfMessage(rowRetry, o))
}

func (d *Txn[K]) hasText(o *Op) bool {
	c := d.Named[Place[K]{d.conv, o.Seq}]
	return c != nil && !c.Gone
}

// setAside ignores a message that is marked as read, unless it is being retried. It is done then, or this op is a repeat.
// No quota applies, because a message that cannot be set aside would block its id.
func (d *Txn[K]) setAside(o *Op) Answer {
	member, retry := d.Members[d.maker(o)], rowOfMessage(rowRetry, o)
	if member != nil && member.Read >= o.Seq && d.idRow(o.From, retry) == nil {
		return Answer{Code: wire.OK}
	}
	m := SetAsideMessage{Failed: *decoded[Failed](o.Payload), With: o.To, Seq: o.Seq, Time: d.Time.UnixMilli()}
	m.Until = 0
	d.dropIDRow(o.From, retry)
	d.putIDRow(o.From, rowOfMessage(rowSetAside, o), IDRow{Value: encoded(m), Index: []byte{indexOfSetAside}})
	if d.hasText(o) {
		d.putAttribute(d.conv, Attribute{Key: verdictKey(o), Value: encoded(Verdict{Failed: m.Failed})})
	}
	if member == nil { // the id only visits the group
		return Answer{Code: wire.OK}
	}
	return d.read(&Op{Kind: Read, Tenant: o.Tenant, From: o.From, To: o.To, Sender: o.Sender, Seq: o.Seq, Withheld: o.Withheld})
}

// retry makes a change, which tells the id's node, or has the writer open the id.
func (d *Txn[K]) retry(o *Op) Answer {
	key := rowOfMessage(rowSetAside, o)
	row := d.idRow(o.From, key)
	switch {
	case row == nil:
		return Answer{Code: wire.Superseded}
	case !d.hasText(o):
		return Answer{Code: wire.Gone}
	}
	d.dropIDRow(o.From, key)
	d.putIDRow(o.From, rowOfMessage(rowRetry, o), IDRow{Value: row.Value})
	c := d.add(Op{Kind: Retry, Tenant: o.Tenant, From: o.From, To: o.To, Seq: o.Seq}, Place[K]{Conversation: d.conv})
	d.putAttribute(d.conv, Attribute{Key: verdictKey(o), Value: encoded(Verdict{Retrying: true}), At: c.At})
	return Answer{wire.OK, o.Seq, c.At}
}

func (d *Txn[K]) discard(o *Op) Answer {
	key := rowOfMessage(rowSetAside, o)
	if d.idRow(o.From, key) == nil {
		return Answer{Code: wire.Superseded}
	}
	d.dropIDRow(o.From, key)
	return Answer{Code: wire.OK}
}

func (d *Txn[K]) retried(o *Op) Answer {
	if key := rowOfMessage(rowRetry, o); d.idRow(o.From, key) != nil {
		d.dropIDRow(o.From, key)
		d.dropAttribute(d.conv, verdictKey(o))
	}
	return Answer{Code: wire.OK}
}

// AllSetAside is the range of the messages that are set aside in all tenants, sorted by tenant, id and position.
func AllSetAside() Keys { return Under([]byte{indexOfSetAside}) }

// SetAsideWithPrefix is the part of AllSetAside for the ids of a tenant that begin with prefix.ID.
func SetAsideWithPrefix(prefix wire.ClientID) Keys {
	return Under(append([]byte{indexOfSetAside}, prefix.Tenant+"\x00"+prefix.ID...))
}

// SetAsideOf is the part for one id, or only for its message with a position other than 0.
func SetAsideOf(id wire.ClientID, at At) Keys {
	keys := SetAsideWithPrefix(id)
	prefix := append(keys.From, 0)
	if at != 0 {
		prefix = binary.BigEndian.AppendUint64(append(prefix, rowSetAside), uint64(at))
	}
	return Under(prefix)
}

// ListSetAside returns the first messages in a part of AllSetAside. next is where that part continues, or nil.
func ListSetAside(ask Asking, keys Keys, most int) (messages []SetAsideMessage, next []byte, _ error) {
	entries, err := ReadIndex(ask, keys, most+1)
	if err != nil || len(entries) == 0 {
		return nil, nil, err
	}
	if len(entries) > most {
		entries, next = entries[:most], entries[most].Position
	}
	names := make([]IDRowName, len(entries))
	for i := range entries {
		names[i] = entries[i].IDRowName
	}
	rows, err := ReadNamedIDRows(ask, names...)
	for i, row := range rows {
		if row != nil { // otherwise it has been retried or discarded since the first read
			m := *decoded[SetAsideMessage](row.Value)
			m.ID = names[i].ID
			messages = append(messages, m)
		}
	}
	return messages, next, err
}

// ReadVerdict returns the Verdict on a direct message, or nil if it was never set aside, and the Attempts of each
// device of its recipient. The op names the message as its sender sees it.
func ReadVerdict(ask Asking, o *Op) (verdict *Verdict, attempts []Attempts, _ error) {
	recipient := wire.ClientID{Tenant: o.Tenant, ID: o.To.Name}
	found, err := askRanges(ask, AttributesQuery{Ranges: []AttributeRange{
		{Namespace: NamespaceOf(o), Keys: Under(messageKey(o.Seq, attributeVerdict)), Most: 1},
		{Namespace: namespaceOfID(recipient), Keys: Under(idRowKey(recipient.ID, []byte{rowAttempts})), Most: MaxPage},
	}})
	if err != nil {
		return nil, nil, err
	}
	for _, n := range found[0] {
		verdict = decoded[Verdict](n.Value)
	}
	for _, row := range keyedIDRows(found[1]) {
		attempts = append(attempts, *decoded[Attempts](row.Value))
	}
	return verdict, attempts, nil
}
