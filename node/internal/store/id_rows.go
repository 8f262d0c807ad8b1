package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// An id row is what the store keeps for one id beside its conversations: its state, a message that has failed, or one
// that is due later. The rows are attributes, so both stores count them for quotas, back them up and move them without
// knowing what they mean. They belong to Format10.
//
//	on the namespace of the id's user:  I device 0 key → IDRow
//	on the store's namespace:           index, tenant 0 id 0 key, length of the index → nothing
//
// The first byte of a key says what the row is. An index entry exists exactly as long as its row names it, because
// putIDRow and dropIDRow write both in one transaction.
const (
	attributeIDRows = 'I'
	indexOfParties  = 'P' // P tenant 0 user 0, see IDRow.Party
)

// indexes has the first byte of each IDRow.Index. No other attribute of the store's namespace may begin with one of them.
const indexes = "EFYNPQTWLS"

// IDRow is the content of an id row.
type IDRow struct {
	Value []byte `cbor:"1,keyasint,omitempty"`
	// Index lists the row under these bytes, so that ReadIndex finds it among the rows of all ids.
	Index []byte `cbor:"2,keyasint,omitempty"`
	// Party is a further user of the tenant whose deletion also deletes the row.
	Party string `cbor:"3,keyasint,omitempty"`
}

// IDRowName names an id row.
type IDRowName struct {
	ID  wire.ClientID
	Key []byte
}

// KeyedIDRow is one of the rows of an id.
type KeyedIDRow struct {
	Key []byte
	IDRow
}

// IndexEntry is a row's entry in an index.
type IndexEntry struct {
	IDRowName
	Index    []byte // see IDRow.Index
	Position []byte // the entry's own key; the next entries begin at Only(Position).To
}

// OpOfID returns an op that concerns the rows of an id and no conversation.
func OpOfID(kind Kind, id wire.ClientID) Op {
	return Op{Kind: kind, Tenant: id.Tenant, From: id.ID, To: Address{Name: id.User()}}
}

// ConcernsIDRows reports whether the ops of a kind read or write id rows. Those are the rows of the op's From, or of
// the user in its To.
func ConcernsIDRows(k Kind) bool { return kinds[k].Format >= Format10 }

func idRowKey(id string, key []byte) []byte {
	device := strings.TrimPrefix(id, UserOf(id))
	prefix := append(make([]byte, 0, 2+len(device)+len(key)), attributeIDRows)
	return append(append(append(prefix, device...), 0), key...)
}

func namespaceOfID(id wire.ClientID) Namespace { return Namespace{Tenant: id.Tenant, User: id.User()} }

func partyIndex(tenant, user string) []byte {
	return append([]byte{indexOfParties}, tenant+"\x00"+user+"\x00"...)
}

func indexKey(index []byte, name IDRowName) []byte {
	key := make([]byte, 0, len(index)+len(name.ID.Tenant)+len(name.ID.ID)+len(name.Key)+4)
	key = append(append(append(key, index...), name.ID.Tenant+"\x00"+name.ID.ID+"\x00"...), name.Key...)
	return binary.BigEndian.AppendUint16(key, uint16(len(index)))
}

func indexEntryOf(key []byte) IndexEntry {
	end := len(key) - 2
	length := binary.BigEndian.Uint16(key[end:])
	parts := bytes.SplitN(key[length:end], []byte{0}, 3)
	id := wire.ClientID{Tenant: string(parts[0]), ID: string(parts[1])}
	return IndexEntry{IDRowName: IDRowName{id, parts[2]}, Index: key[:length], Position: key}
}

// entries returns the keys of a row's index entries.
func (r *IDRow) entries(name IDRowName) (keys [][]byte) {
	if len(r.Index) > 0 {
		keys = append(keys, indexKey(r.Index, name))
	}
	if r.Party != "" {
		keys = append(keys, indexKey(partyIndex(name.ID.Tenant, r.Party), name))
	}
	return keys
}

// idRowOf reads the attribute of a row. It returns nil for nil.
func idRowOf(n *Attribute) *IDRow {
	if n == nil {
		return nil
	}
	return decoded[IDRow](n.Value)
}

func keyedIDRows(found []Attribute) []KeyedIDRow {
	rows := make([]KeyedIDRow, len(found))
	for i := range found {
		_, key, _ := bytes.Cut(found[i].Key, []byte{0})
		rows[i] = KeyedIDRow{key, *idRowOf(&found[i])}
	}
	return rows
}

// The following methods take an id of the op's tenant. A rule may read, put or drop only the rows that it has needed.

// namespaceOfID remembers its last result, because a key may cost a hash, and a rule needs the same one many times.
func (d *Txn[K]) namespaceOfID(id string) K {
	if user := (wire.ClientID{Tenant: d.tenant, ID: UserOf(id)}); user != d.lastUser || user.ID == "" {
		d.lastUser, d.lastUserKey = user, d.user(user.Tenant, user.ID)
	}
	return d.lastUserKey
}

// needIDRow names a row. Of a state or a reply, the Txn gets only the beginning.
func (d *Txn[K]) needIDRow(id string, key []byte) {
	d.needTotals()
	if mayBeLarge(key) {
		d.needHead(d.namespaceOfID(id), idRowKey(id, key))
	} else {
		d.needAttribute(d.namespaceOfID(id), idRowKey(id, key))
	}
}

// mayBeLarge reports whether a key is that of a state or a receipt. If such a row reaches HeadBytes, it has only a Value.
func mayBeLarge(key []byte) bool {
	return bytes.Equal(key, stateKey) || bytes.HasPrefix(key, []byte{rowReceipt})
}

func (d *Txn[K]) needIDRows(id string, prefix []byte) {
	d.needAttributes(d.namespaceOfID(id), Under(idRowKey(id, prefix)))
}

// idRow returns a row, or nil if there is none. The caller must not change its bytes.
func (d *Txn[K]) idRow(id string, key []byte) *IDRow {
	if row := d.sharedIDRow(id, key); row != nil {
		return new(*row)
	}
	return nil
}

// sharedIDRow is idRow for a caller that changes nothing. It decodes each row once.
func (d *Txn[K]) sharedIDRow(id string, key []byte) *IDRow {
	n := d.heldAttribute(d.namespaceOfID(id), idRowKey(id, key))
	switch {
	case n == nil:
		return nil
	case n.row != nil:
	case n.cut:
		// In CBOR, the head of the map and the key precede that of the byte string, whose length has 1, 2 or 4 bytes.
		const withOneByte = 0x58
		n.row = &IDRow{Value: n.Value[3+1<<(n.Value[2]-withOneByte):]}
	default:
		n.row = idRowOf(&n.Attribute)
	}
	return n.row
}

// idRows returns the rows whose keys have a prefix, in the order of their keys.
func (d *Txn[K]) idRows(id string, prefix []byte) []KeyedIDRow {
	return keyedIDRows(d.attributes(d.namespaceOfID(id), Under(idRowKey(id, prefix))))
}

func idRowSize(key, value []byte) int { return MessageBytes + len(key) + len(value) }

// reserveIDRow counts the growth of a row against the tenant's quota. It returns false if the value does not fit.
func (d *Txn[K]) reserveIDRow(id string, key, value []byte) bool {
	growth := idRowSize(key, value)
	if n := d.attribute(d.namespaceOfID(id), idRowKey(id, key)); n != nil {
		growth -= n.Size
	}
	return growth <= 0 || d.take(d.tenant, growth)
}

// putIDRow adds or replaces a row. The row counts for the quota, but only reserveIDRow checks that.
func (d *Txn[K]) putIDRow(id string, key []byte, row IDRow) *HeldAttribute[K] {
	if former := d.sharedIDRow(id, key); former == nil || !bytes.Equal(former.Index, row.Index) || former.Party != row.Party {
		d.dropEntries(id, key, former)
		for _, entry := range row.entries(d.idRowName(id, key)) {
			d.putAttribute(*new(K), Attribute{Key: entry}).assumeStored(entryFootprint, ReadSeldom)
		}
		d.tally(d.idRowName(id, key), &row, 1)
	}
	n := d.putAttribute(d.namespaceOfID(id), Attribute{Key: idRowKey(id, key), Value: encoded(&row), Size: idRowSize(key, row.Value)})
	n.row = &row
	return n
}

// entryFootprint is that of each index entry. It counts for nothing, so it does no harm if the store has no such entry.
var entryFootprint = Footprint{Exists: true}

// addIDRow is putIDRow for a row that the store cannot have.
func (d *Txn[K]) addIDRow(id string, key []byte, row IDRow, use AttributeUse) {
	d.putIDRow(id, key, row).assumeStored(Footprint{}, use)
}

// dropIDRow deletes a row, if there is one.
func (d *Txn[K]) dropIDRow(id string, key []byte) {
	if row := d.sharedIDRow(id, key); row != nil {
		d.dropAttribute(d.namespaceOfID(id), idRowKey(id, key))
		d.dropEntries(id, key, row)
	}
}

// dropEntries deletes the index entries of a row, which may be nil.
func (d *Txn[K]) dropEntries(id string, key []byte, row *IDRow) {
	if row == nil {
		return
	}
	for _, entry := range row.entries(d.idRowName(id, key)) {
		d.dropAttribute(*new(K), entry).assumeStored(entryFootprint, ReadSeldom)
	}
	d.tally(d.idRowName(id, key), row, -1)
}

func (d *Txn[K]) idRowName(id string, key []byte) IDRowName {
	return IDRowName{wire.ClientID{Tenant: d.tenant, ID: id}, key}
}

// DropOp returns the op that deletes a row.
func (n IDRowName) DropOp() Op {
	o := OpOfID(DropIDRow, n.ID)
	o.Payload = n.Key
	return o
}

func (d *Txn[K]) needDroppedIDRow(o *Op) {
	d.needIDRow(o.From, o.Payload)
	if isOfState(o.Payload) {
		d.needIDState(o)
	}
	if name := d.idRowName(o.From, o.Payload); name.isSchedule() {
		d.needScheduleNamed(name)
	}
	d.needIDRow(UserOf(o.From), attemptsKey(o.From)) // see forgetJob
}

func (d *Txn[K]) applyDropIDRow(o *Op) Answer {
	if name := d.idRowName(o.From, o.Payload); name.isSchedule() {
		d.dropScheduleNamed(name)
	}
	if isOfState(o.Payload) {
		d.dropIDState(o.From)
	}
	d.forgetJob(o.From, o.Payload)
	d.dropIDRow(o.From, o.Payload)
	return Answer{Code: wire.OK}
}

// asksForIDRows reports whether a query reads id rows or an index of them.
func (q AttributesQuery) asksForIDRows() bool {
	return slices.ContainsFunc(q.Ranges, func(r AttributeRange) bool {
		if len(r.Keys.From) == 0 {
			return false
		}
		if r.Namespace == (Namespace{}) {
			first := r.Keys.From[0]
			return strings.IndexByte(indexes, first) >= 0 || first == firstQueueingKey[0] || first == totalsKey[0]
		}
		return r.Keys.From[0] == attributeIDRows || r.Keys.From[0] == attributeJobCopy
	})
}

// askRanges returns the attributes of each range. A cluster without a store has none.
func askRanges(ask Asking, q AttributesQuery) ([][]Attribute, error) {
	r, err := ask(q)
	if err == nil && len(r.Attributes) == 0 {
		r.Attributes = make([][]Attribute, len(q.Ranges))
	}
	return r.Attributes, err
}

// ReadIDRows returns the first rows of an id whose keys are in a range. most 0: all of them.
func ReadIDRows(ask Asking, id wire.ClientID, keys Keys, most int) ([]KeyedIDRow, error) {
	keys = Keys{idRowKey(id.ID, keys.From), idRowKey(id.ID, keys.To)}
	found, err := askRanges(ask, AttributesQuery{Ranges: []AttributeRange{{namespaceOfID(id), keys, most}}})
	if err != nil {
		return nil, err
	}
	return keyedIDRows(found[0]), nil
}

// ReadNamedIDRows returns the row of each name, or nil where there is none. All are as they were at one moment.
func ReadNamedIDRows(ask Asking, names ...IDRowName) ([]*IDRow, error) {
	var q AttributesQuery
	for _, name := range names {
		q.Ranges = append(q.Ranges, name.attributeRange())
	}
	found, err := askRanges(ask, q)
	if err != nil {
		return nil, err
	}
	rows := make([]*IDRow, len(names))
	for i := range found {
		if len(found[i]) > 0 {
			rows[i] = idRowOf(&found[i][0])
		}
	}
	return rows, nil
}

// ReadIndex returns the first entries in a range of an index. most 0: all of them.
func ReadIndex(ask Asking, keys Keys, most int) ([]IndexEntry, error) {
	q := AttributesQuery{Ranges: []AttributeRange{{Keys: keys, Most: most}}}
	if !q.asksForIDRows() {
		return nil, errors.New("the range is in no index of id rows")
	}
	found, err := askRanges(ask, q)
	if err != nil {
		return nil, err
	}
	entries := make([]IndexEntry, len(found[0]))
	for i, n := range found[0] {
		entries[i] = indexEntryOf(n.Key)
	}
	return entries, nil
}

// IDRowsOfUser names some of the rows that go with a user: up to most of the user's own ids, and as many that have the
// user as their Party.
func IDRowsOfUser(ask Asking, user wire.ClientID, most int) (names []IDRowName, _ error) {
	found, err := askRanges(ask, AttributesQuery{OnlyKeys: true, Ranges: []AttributeRange{
		{Namespace: namespaceOfID(user), Keys: Under([]byte{attributeIDRows}), Most: most},
		{Keys: Under(partyIndex(user.Tenant, user.ID)), Most: most},
	}})
	if err != nil {
		return nil, err
	}
	for _, n := range found[0] {
		device, key, _ := bytes.Cut(n.Key[1:], []byte{0})
		names = append(names, IDRowName{wire.ClientID{Tenant: user.Tenant, ID: user.ID + string(device)}, key})
	}
	for _, n := range found[1] {
		names = append(names, indexEntryOf(n.Key).IDRowName)
	}
	return names, nil
}
