package store

import (
	"encoding/binary"

	"imroute/mesh/wire"
)

// When a user was last seen is an attribute on the user's namespace. Its ops make no change, so they cost no
// number, and reach no device and no feed. The ID of a SetLastSeen is the time in milliseconds.
var lastSeenKey = []byte{'l'}

// SetLastSeenOf returns the op that records when a user was seen, in milliseconds since 1970.
func SetLastSeenOf(user wire.ClientID, ms int64) Op {
	return Op{Kind: SetLastSeen, Tenant: user.Tenant, From: user.ID, To: Address{Name: user.ID}, ID: uint64(ms)}
}

// DeleteLastSeenOf returns the op that deletes that time.
func DeleteLastSeenOf(user wire.ClientID) Op {
	return Op{Kind: DeleteLastSeen, Tenant: user.Tenant, From: user.ID, To: Address{Name: user.ID}}
}

func (d *Txn[K]) needLastSeen(o *Op) { d.needAttribute(d.maker(o)[0], lastSeenKey) }

// setLastSeen keeps the latest time, whichever node reports first.
func (d *Txn[K]) setLastSeen(o *Op) Answer {
	namespace := d.maker(o)[0]
	switch n := d.attribute(namespace, lastSeenKey); {
	case n != nil && binary.BigEndian.Uint64(n.Value) >= o.ID:
		return Answer{Code: wire.OK}
	case n == nil && !d.take(o.Tenant, MessageBytes):
		return d.overQuota(o.Tenant)
	}
	d.putAttribute(namespace, Attribute{Key: lastSeenKey, Value: binary.BigEndian.AppendUint64(nil, o.ID), Size: MessageBytes})
	return Answer{Code: wire.OK}
}

func (d *Txn[K]) deleteLastSeen(o *Op) Answer {
	d.dropAttribute(d.maker(o)[0], lastSeenKey)
	if o.FormerMarks {
		d.dropAttributes(d.maker(o)[0], Under([]byte{attributeFormerSelfMade}))
	}
	return Answer{Code: wire.OK}
}

// LastSeen returns when each user was last seen, in milliseconds since 1970, or 0. A copy may lack
// the latest SetLastSeen, because that has no number.
func LastSeen(ask Asking, users ...wire.ClientID) ([]int64, error) {
	var q AttributesQuery
	for _, user := range users {
		q.Ranges = append(q.Ranges, AttributeRange{Namespace: Namespace{Tenant: user.Tenant, User: user.ID}, Keys: Only(lastSeenKey)})
	}
	r, err := ask(q)
	if err != nil {
		return nil, err
	}
	times := make([]int64, len(users))
	for i, found := range r.Attributes {
		if len(found) > 0 {
			times[i] = int64(binary.BigEndian.Uint64(found[0].Value))
		}
	}
	return times, nil
}
