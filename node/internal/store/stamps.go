package store

import (
	"encoding/binary"

	"imroute/mesh/wire"
)

// An op that overwrites something may reach the store twice, or after its caller's next one. So the store
// remembers the last number that each caller has applied to each target, also if that changed nothing.
// The attributes have a wire.StampLog each:
//
//	m seq x user      on the conversation's namespace, for revisions; they go with the message
//	x owner bucket    on the store's namespace, because they must outlast a membership
//
// user and owner are hashes, and the owner is a user or a room. The attributes count against no quota, so the
// short hash of the user and the buckets bound their number. deletion_stamps.go has further attributes.
const (
	attributeStamps = 'x'
	bucketsPerOwner = 64
)

// Overwrites reports whether ops of a kind set something that a later op may set again.
func Overwrites(kind Kind) bool { return kinds[kind].targets != nil || kind == MarkDeletion }

func isStamped(o *Op) bool {
	return o.Stamp.Number != 0 && kinds[o.Kind].targets != nil && len(kinds[o.Kind].targets(o)) > 0
}

func hashOfNames(names ...string) uint64 { return wire.Stamp{}.Key(names...) }

func roomHash(o *Op) uint64 { return hashOfNames("room", o.Tenant, o.To.Name) }

// ownerOf returns the hash of the user or room that keeps the stamp of an op.
func ownerOf(o *Op) uint64 {
	if o.Kind == SetRoom || o.Kind == MarkDeletion && o.To.Kind == wire.ToGroup {
		return roomHash(o)
	}
	return hashOfNames("user", o.Tenant, UserOf(o.From))
}

func stampsOfOwner(o *Op) []byte {
	return binary.BigEndian.AppendUint64([]byte{attributeStamps}, ownerOf(o))
}

// stampAttribute returns where the log for an op is.
func (d *Txn[K]) stampAttribute(o *Op) (namespace K, key []byte) {
	if kinds[o.Kind].Revises {
		return d.conv, binary.BigEndian.AppendUint16(messageKey(o.Seq, attributeStamps), uint16(ownerOf(o)))
	}
	return namespace, append(stampsOfOwner(o), byte(hashOfNames(o.To.Name)%bucketsPerOwner))
}

func (d *Txn[K]) needStamps(o *Op) {
	if isStamped(o) {
		d.needAttribute(d.stampAttribute(o))
		d.needSharedLogs(o)
	}
}

// applyOnce applies an op without the targets that it, or a later op of its caller, has set already. If
// there are such targets, the answer is wire.Superseded with that number as its Seq: see Settle.
func (d *Txn[K]) applyOnce(o Op) Answer {
	traits := &kinds[o.Kind]
	namespace, attributeKey := d.stampAttribute(&o)
	var log wire.StampLog
	if n := d.attribute(namespace, attributeKey); n != nil {
		log = n.Value
	}
	due, superseded := false, uint64(0)
	for _, target := range traits.targets(&o) {
		key := o.Stamp.Key(UserOf(o.From), o.To.Kind.String(), o.To.Name, target)
		applied := max(log.Applied(key), d.appliedByDeletion(&o, key))
		if applied < o.Stamp.Number {
			due, log = true, log.With(key, o.Stamp.Number)
			continue
		}
		superseded = max(superseded, applied)
		if traits.omit != nil {
			traits.omit(&o, target)
		}
	}
	if o.Kind == End { // only its data can be superseded
		due, superseded = true, 0
	}
	if !due {
		return d.skip(&o, superseded)
	}
	answer := traits.rule(d, &o)
	if answer.Code != wire.OK && answer.Code != wire.Joined && answer.Code != wire.Left {
		return answer
	}
	d.putAttribute(namespace, Attribute{Key: attributeKey, Value: log})
	d.recordCreation(&o)
	if superseded != 0 {
		answer.Code, answer.Seq = wire.Superseded, Seq(superseded)
	}
	return answer
}

// skip answers an op that has nothing left to set. A join or leave that still holds gets its usual answer,
// because its node must yet let the sessions in or take them out.
func (d *Txn[K]) skip(o *Op, superseded uint64) Answer {
	switch member := d.Members[d.maker(o)] != nil; {
	case o.Kind == Join && member:
		return Answer{Code: wire.Joined}
	case o.Kind == Leave && !member:
		return Answer{Code: wire.Left}
	}
	return Answer{Code: wire.Superseded, Seq: Seq(superseded)}
}

func (d *Txn[K]) stay(*Op) Answer { return Answer{Code: wire.Joined} }

// Settle turns wire.Superseded into what the caller is told, and returns the number that was applied
// before. The op counts as done just before its successor, unless it has a condition that nobody checked.
func Settle(o *Op, a Answer) (_ Answer, applied uint64) {
	if a.Code != wire.Superseded {
		return a, 0
	}
	applied = uint64(a.Seq)
	if o.IfVersion != 0 && applied != o.Stamp.Number {
		return Answer{Code: wire.VersionMismatch}, applied
	}
	return Answer{Code: wire.OK, Seq: o.Seq, At: a.At}, applied
}
