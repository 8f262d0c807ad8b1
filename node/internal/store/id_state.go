package store

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"imroute/mesh/wire"
)

// The state of an id is one id row, whose version decides who may write it: a load gives it a new version, and a save
// must name the present one. A commit is a save that also writes a receipt with the reply (receipts.go).
//
//	s → stateHead, and the value
//
// A row without a value only holds a version. It is listed in the index of expiries, so that it does not stay forever.
// Its holder then loads again. id_fence.go has the row by which a load avoids a copy of the value.
var stateKey = []byte{'s'}

// emptyStateLasts is how long a row without a value stays after its last write.
const emptyStateLasts = time.Hour

// stateHead is what a state has beside its value.
type stateHead struct {
	Version uint64
	At      At // the latest stored message that was committed
	// Periods has the last period with a receipt, for each class of live messages.
	Periods [receiptClasses]uint64
}

const stateHeadBytes = 8 * (2 + receiptClasses)

// IDState is the state of an id.
type IDState struct {
	stateHead
	Value []byte
}

// idStateOf returns nil for nil.
func idStateOf(row *IDRow) *IDState {
	if row == nil {
		return nil
	}
	number := func(i int) uint64 { return binary.BigEndian.Uint64(row.Value[8*i:]) }
	head := stateHead{Version: number(0), At: At(number(1)), Periods: [...]uint64{number(2), number(3)}}
	return &IDState{head, row.Value[stateHeadBytes:]}
}

func (s *IDState) encode() []byte {
	b := make([]byte, 0, stateHeadBytes+len(s.Value))
	for _, n := range [...]uint64{s.Version, uint64(s.At), s.Periods[byMessageID], s.Periods[byKey]} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return append(b, s.Value...)
}

// LoadStateOp returns the op that gives the state of an id a new version, so that no earlier holder can save any more.
// It rewrites the value, so FenceStateOp replaces it as soon as all nodes know that.
func LoadStateOp(id wire.ClientID) Op {
	o := OpOfID(LoadState, id)
	o.ID = wire.NewID()
	return o
}

// Saving replaces the state of an id, if that has Version. Its answer is OK, also for a repeat. Otherwise nothing
// has changed: Superseded says that the state has another version, and Gone that the receipt exists already.
type Saving struct {
	Version uint64 `cbor:"-"`
	Next    uint64 `cbor:"-"` // the new version
	// Replaces is the length of the present value, as far as the holder knows, and of the job that ends. It changes no result: see Touched.
	Replaces int `cbor:"-"`

	Value   []byte   `cbor:"1,keyasint,omitempty"`
	Receipt *Receipt `cbor:"2,keyasint,omitempty"`
	Reply   []byte   `cbor:"3,keyasint,omitempty"`

	// Finishes makes the op a Commit, which also deletes the rows of the receipt's stored message. With Marks, it marks that
	// message as read too, and so all earlier ones of its conversation.
	Finishes bool `cbor:"-"`
	Marks    bool `cbor:"4,keyasint,omitempty"`
	// Completes makes the op a Commit that replaces the receipt of an earlier save: see request_keys.go.
	Completes bool `cbor:"5,keyasint,omitempty"`
	// Earlier makes the op a Commit too. It has further live messages that Value includes.
	Earlier []Answered `cbor:"6,keyasint,omitempty"`
	// Parts make the op a Commit too: see commit_parts.go.
	Parts []Op `cbor:"-"`
}

// Answered is the receipt of a message with its reply.
type Answered struct {
	Receipt *Receipt `cbor:"1,keyasint"`
	Reply   []byte   `cbor:"2,keyasint,omitempty"`
}

// Op returns the op for the state of an id.
func (s *Saving) Op(id wire.ClientID) Op {
	o := OpOfID(SaveState, id)
	switch {
	case s.Finishes || s.Completes || len(s.Parts) > 0 || len(s.Earlier) > 0:
		o.Kind = Commit
	case len(s.Value) == 0 && s.Receipt == nil:
		o.Kind = ClearState
	}
	if s.Receipt != nil && s.Receipt.Seq != 0 {
		o.To = s.Receipt.With
	}
	o.Sender, o.ID, o.Seq, o.Parts = s.Version, s.Next, Seq(s.Replaces), len(s.Parts)
	payload := withParts{Saving: s}
	for i := range s.Parts {
		payload.Parts = append(payload.Parts, Change{Op: s.Parts[i]})
	}
	o.Payload = encoded(payload)
	return o
}

func savingOf(o *Op) *Saving {
	s := decoded[Saving](o.Payload)
	s.Version, s.Next = o.Sender, o.ID
	return s
}

// idStateRules is the part of txnRules for the state of ids.
type idStateRules interface {
	needIDState(*Op)
	needWholeIDState(*Op)
	needSaving(*Op)
	needExpiring(*Op)
	needCount(*Op)

	loadIDState(*Op) Answer
	fenceIDState(*Op) Answer
	saveIDState(*Op) Answer
	replaceIDState(*Op) Answer
	expireIDRows(*Op) Answer
	applyCount(*Op) Answer
}

func (d *Txn[K]) needIDState(o *Op) {
	d.needIDRow(o.From, stateKey)
	d.needIDRow(o.From, fenceKey)
}

func (d *Txn[K]) needWholeIDState(o *Op) {
	d.needAttribute(d.namespaceOfID(o.From), idRowKey(o.From, stateKey))
}

// isOfState reports whether a key is that of a state's row or of its fence.
func isOfState(key []byte) bool { return bytes.Equal(key, stateKey) || bytes.Equal(key, fenceKey) }

func (d *Txn[K]) dropIDState(id string) {
	d.tallyResize(id, d.idStateSize(id), 0)
	d.dropIDRow(id, stateKey)
	d.dropIDRow(id, fenceKey)
}

// idStateSize returns the length of an id's value.
func (d *Txn[K]) idStateSize(id string) int {
	if n := d.heldAttribute(d.namespaceOfID(id), idRowKey(id, stateKey)); n != nil {
		return valueSize(&n.Attribute)
	}
	return 0
}

func valueSize(state *Attribute) int { return state.Size - EmptyStateSize }

// nextVersion differs for each repeat of a load, so that a repeat cannot revive a version that a former holder knows.
func (d *Txn[K]) nextVersion(version uint64, load *Op) uint64 {
	return version + load.ID + uint64(d.Time.UnixMilli())
}

func (d *Txn[K]) needSaving(o *Op) {
	d.needIDState(o)
	saving := savingOf(o)
	if d.savings == nil {
		d.savings = make([]*Saving, len(d.ops))
	}
	d.savings[d.index] = saving
	if r := saving.Receipt; r != nil {
		if d.needReceipt(o.From, r); o.Kind == Commit && r.At != 0 {
			d.needJob(o.From, r.job())
		}
	}
	for _, a := range saving.Earlier {
		d.needReceipt(o.From, a.Receipt)
	}
	if saving.Marks {
		d.needMembers(o)
	}
}

// loadIDState checks no quota, because an id must be able to read its state and delete it.
func (d *Txn[K]) loadIDState(o *Op) Answer {
	s := idStateOf(d.idRow(o.From, stateKey))
	if s == nil {
		s = &IDState{}
	}
	s.Version = d.nextVersion(s.Version, o)
	d.putIDState(o.From, s)
	return Answer{Code: wire.OK}
}

func (d *Txn[K]) saveIDState(o *Op) Answer {
	saving, s := d.savings[d.index], idStateOf(d.sharedIDRow(o.From, stateKey))
	r, fence := saving.Receipt, d.sharedIDRow(o.From, fenceKey)
	if s != nil {
		s.Version = fencedVersion(s.Version, fence)
	}
	switch {
	case s != nil && s.Version == saving.Next:
		return Answer{Code: wire.OK}
	case s == nil || s.Version != saving.Version:
		return Answer{Code: wire.Superseded}
	case r != nil && !saving.Completes && d.hasReceipt(o.From, r, &s.stateHead):
		return Answer{Code: wire.Gone}
	case slices.ContainsFunc(saving.Earlier, func(a Answered) bool { return d.hasReceipt(o.From, a.Receipt, &s.stateHead) }):
		return Answer{Code: wire.Gone}
	}
	if answer, refused := d.refusalOfParts(o); refused {
		return answer
	}
	if answer, refused := d.takeForSaving(o, saving); refused {
		return answer
	}
	s.Version, s.Value = saving.Next, saving.Value
	for _, a := range saving.Earlier {
		d.putReceipt(o.From, a.Receipt, a.Reply, &s.stateHead)
	}
	if r != nil {
		d.putReceipt(o.From, r, saving.Reply, &s.stateHead)
	}
	d.putIDState(o.From, s)
	if hasValue := len(s.Value) > 0; fence != nil && hasValue != (fence.Index != nil) {
		d.putFence(o.From, fence.Value, hasValue)
	}
	if o.Kind == Commit && r != nil && r.At != 0 {
		d.finishJob(o.From, r.job(), Verdict{State: wire.MessageDone})
	}
	if saving.Marks {
		d.markRead(&Op{Tenant: o.Tenant, From: o.From, To: o.To, Withheld: o.Withheld}, r.Seq)
	}
	d.applyParts(o, r != nil)
	return Answer{Code: wire.OK}
}

// takeForSaving counts the growth of a state against the quota, unless that or a part does not fit. The job that
// a commit finishes makes room, so that an id can work off the jobs that have filled the quota.
func (d *Txn[K]) takeForSaving(o *Op, saving *Saving) (_ Answer, refused bool) {
	growth, freed := len(saving.Value)-d.idStateSize(o.From), 0
	for _, a := range saving.Earlier {
		growth += a.Receipt.size(o.From, a.Reply)
	}
	if r := saving.Receipt; r != nil {
		growth += r.size(o.From, saving.Reply)
	}
	if r := saving.Receipt; r != nil && r.At != 0 && o.Kind == Commit {
		if n := d.heldAttribute(d.namespaceOfID(o.From), idRowKey(o.From, keyAt(rowJob, r.At))); n != nil {
			freed = n.Size
		}
	}
	if answer, refused := d.refusalByQuota(o, growth-freed); refused {
		return answer, true
	}
	d.count(o.Tenant, max(growth, 0))
	return Answer{}, false
}

func (d *Txn[K]) putIDState(id string, s *IDState) {
	row := IDRow{Value: s.encode()}
	if len(s.Value) == 0 {
		row.Index = expiryIndex(d.Time.Add(emptyStateLasts))
	}
	d.tallyResize(id, d.idStateSize(id), len(s.Value))
	d.putIDRow(id, stateKey, row)
}

// ReadIDState returns the state of an id, or nil if it has no row.
func ReadIDState(ask Asking, id wire.ClientID) (*IDState, error) {
	rows, err := ReadNamedIDRows(ask, IDRowName{id, stateKey}, IDRowName{id, fenceKey})
	if err != nil || rows[0] == nil {
		return nil, err
	}
	s := idStateOf(rows[0])
	s.Version = fencedVersion(s.Version, rows[1])
	return s, nil
}

// IDStateSize returns the length of an id's value, without reading it.
func IDStateSize(ask Asking, id wire.ClientID) (int, error) {
	keys := Only(idRowKey(id.ID, stateKey))
	found, err := askRanges(ask, AttributesQuery{OnlyKeys: true, Ranges: []AttributeRange{{Namespace: namespaceOfID(id), Keys: keys}}})
	if err != nil || len(found[0]) == 0 {
		return 0, err
	}
	return valueSize(&found[0][0]), nil
}

// EachIDState calls visit for each of a user's ids that has a value.
func EachIDState(ask Asking, user wire.ClientID, visit func(id string, value []byte) error) error {
	for keys := Under([]byte{attributeIDRows}); ; {
		next := AttributeRange{Namespace: namespaceOfID(user), Keys: keys, Most: 1}
		found, err := askRanges(ask, AttributesQuery{OnlyKeys: true, Ranges: []AttributeRange{next}})
		if err != nil || len(found[0]) == 0 {
			return err
		}
		device, _, _ := bytes.Cut(found[0][0].Key[1:], []byte{0})
		id := wire.ClientID{Tenant: user.Tenant, ID: user.ID + string(device)}
		s, err := ReadIDState(ask, id)
		if err == nil && s != nil && len(s.Value) > 0 {
			err = visit(id.ID, s.Value)
		}
		if err != nil {
			return err
		}
		keys.From = Under(idRowKey(id.ID, nil)).To
	}
}
