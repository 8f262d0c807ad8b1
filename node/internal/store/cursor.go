package store

import (
	"bytes"
	"encoding/binary"
	"errors"

	"imroute/mesh/wire"
)

// A cursor is a position of the feed that a back end has saved. It is an attribute on the namespace of the user
// with the cursor's name. A SetCursor makes no change, so it does not wake the feed's readers. Its
// Payload is the position, or empty to delete the attribute.
var cursorKey = []byte{'c'}

const cursorBytes = 8

// CursorOp returns the op that saves a position under a name. A nil position deletes the cursor.
func CursorOp(name wire.ClientID, position *uint64) Op {
	o := Op{Kind: SetCursor, Tenant: name.Tenant, From: name.ID, To: Address{Name: name.ID}}
	if position != nil {
		o.Payload = binary.BigEndian.AppendUint64(nil, *position)
	}
	return o
}

func checkCursor(o *Op) error {
	if len(o.Payload) != 0 && len(o.Payload) != cursorBytes {
		return errors.New("the op was not made by CursorOp")
	}
	return nil
}

func (d *Txn[K]) needCursor(o *Op) { d.needAttribute(d.maker(o)[0], cursorKey) }

func (d *Txn[K]) setCursor(o *Op) Answer {
	switch namespace := d.maker(o)[0]; {
	case len(o.Payload) == 0:
		d.dropAttribute(namespace, cursorKey)
	case d.attribute(namespace, cursorKey) == nil && !d.take(o.Tenant, MessageBytes):
		return d.overQuota(o.Tenant)
	default:
		d.putAttribute(namespace, Attribute{Key: cursorKey, Value: o.Payload, Size: MessageBytes})
	}
	return Answer{Code: wire.OK}
}

// Cursor returns the position that is saved under a name, or nil.
func Cursor(ask Asking, name wire.ClientID) (*uint64, error) {
	namespace := Namespace{Tenant: name.Tenant, User: name.ID}
	r, err := ask(AttributesQuery{Ranges: []AttributeRange{{Namespace: namespace, Keys: Only(cursorKey)}}})
	if err != nil || len(r.Attributes) == 0 || len(r.Attributes[0]) == 0 {
		return nil, err
	}
	return new(binary.BigEndian.Uint64(r.Attributes[0][0].Value)), nil
}

func (q AttributesQuery) asksForCursor() bool {
	return len(q.Ranges) == 1 && bytes.Equal(q.Ranges[0].Keys.From, cursorKey)
}
