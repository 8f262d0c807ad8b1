package store

import (
	"encoding/binary"
	"slices"

	"imroute/mesh/wire"
)

// Deleting a user or a room takes many ops. One of kind MarkDeletion comes first and asks whether the call is
// still due. Another comes last, records its stamp, and removes the owner's attributes with stamps. What must
// outlast the owner is in a fixed number of logs on the store's namespace, which all owners share:
//
//	x d bucket    by caller, the last deletion that was finished
//	x c bucket    by caller, the last change that a deletion would undo
//	x r bucket    the entries of the removed attributes
type sharedLog byte

const (
	deletions sharedLog = 'd'
	creations sharedLog = 'c'
	remains   sharedLog = 'r'

	sharedBuckets = 1024
)

// DeletionFinished is the ID of the second MarkDeletion.
const DeletionFinished = 1

// DeletionOfUser returns the first MarkDeletion for a user. RoomOp makes that for a room.
func DeletionOfUser(user wire.ClientID) Op {
	return Op{Kind: MarkDeletion, Tenant: user.Tenant, From: user.ID, To: Address{Name: user.ID}}
}

func (l sharedLog) attributeKey(owner uint64) []byte {
	return binary.BigEndian.AppendUint16([]byte{attributeStamps, byte(l)}, uint16(owner%sharedBuckets))
}

func (d *Txn[K]) sharedLog(l sharedLog, owner uint64) wire.StampLog {
	var store K
	if n := d.attribute(store, l.attributeKey(owner)); n != nil {
		return n.Value
	}
	return nil
}

func (d *Txn[K]) sharedNumber(l sharedLog, owner, key uint64) uint64 {
	return d.sharedLog(l, owner).Applied(owner ^ key)
}

func (d *Txn[K]) raiseSharedNumber(l sharedLog, owner, key, number uint64) {
	var store K
	if number > d.sharedNumber(l, owner, key) {
		d.putAttribute(store, Attribute{Key: l.attributeKey(owner), Value: d.sharedLog(l, owner).With(owner^key, number)})
	}
}

// ownersOf returns the user and the room whose deletion is ordered with an op. Only back ends delete those.
func ownersOf(o *Op) []uint64 {
	switch {
	case o.Kind == Join && o.Sender == 0:
		return []uint64{ownerOf(o), roomHash(o)}
	case o.Kind == SetRoom, o.Kind == MarkDeletion:
		return []uint64{ownerOf(o)}
	}
	return nil
}

func (d *Txn[K]) needSharedLogs(o *Op) {
	var store K
	if !kinds[o.Kind].Revises {
		d.needAttribute(store, remains.attributeKey(ownerOf(o)))
	}
	for _, owner := range ownersOf(o) {
		d.needAttribute(store, deletions.attributeKey(owner))
		d.needAttribute(store, creations.attributeKey(owner))
	}
}

// appliedByDeletion returns the highest number that deletions have left for a target of an op.
func (d *Txn[K]) appliedByDeletion(o *Op, key uint64) (number uint64) {
	if !kinds[o.Kind].Revises {
		number = d.sharedNumber(remains, ownerOf(o), key)
	}
	for _, owner := range ownersOf(o) {
		number = max(number, d.sharedNumber(deletions, owner, o.Stamp.Caller))
	}
	return number
}

func (d *Txn[K]) recordCreation(o *Op) {
	for _, owner := range ownersOf(o) {
		d.raiseSharedNumber(creations, owner, o.Stamp.Caller, o.Stamp.Number)
	}
}

func (d *Txn[K]) needDeletion(o *Op) {
	var store K
	d.needSharedLogs(o)
	d.needAttributes(store, Under(stampsOfOwner(o)))
}

// deletion answers wire.Superseded if the call is finished, and wire.OutOfOrder if it would undo a later
// change of its caller. Seq is the number that was found.
func (d *Txn[K]) deletion(o *Op) Answer {
	owner := ownerOf(o)
	deleted, created := d.sharedNumber(deletions, owner, o.Stamp.Caller), d.sharedNumber(creations, owner, o.Stamp.Caller)
	switch {
	case o.ID == DeletionFinished:
		d.raiseSharedNumber(deletions, owner, o.Stamp.Caller, o.Stamp.Number)
		d.removeStamps(o)
	case deleted >= o.Stamp.Number:
		return Answer{Code: wire.Superseded, Seq: Seq(deleted)}
	case created > o.Stamp.Number:
		return Answer{Code: wire.OutOfOrder, Seq: Seq(created)}
	}
	return Answer{Code: wire.OK}
}

// removeStamps keeps what fits into the shared log, so that a repeated join does not bring a user back.
func (d *Txn[K]) removeStamps(o *Op) {
	const entryBytes = 16 // see wire.StampLog
	var store K
	owner, keys := ownerOf(o), Under(stampsOfOwner(o))
	for _, n := range d.attributes(store, keys) {
		for entry := range slices.Chunk(n.Value, entryBytes) {
			d.raiseSharedNumber(remains, owner, binary.BigEndian.Uint64(entry), binary.BigEndian.Uint64(entry[8:]))
		}
	}
	d.dropAttributes(store, keys)
}
