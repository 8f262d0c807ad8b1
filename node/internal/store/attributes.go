package store

import (
	"bytes"
	"slices"
)

// Attribute is a key and a value that a store keeps without knowing what they mean. So the rules and the
// queries that use attributes are written once for both stores. Attributes belong to Format6.
type Attribute struct {
	Key   []byte `cbor:"1,keyasint"`
	Value []byte `cbor:"2,keyasint,omitempty"`
	Size  int    `cbor:"3,keyasint,omitempty"` // bytes that count against the tenant's quota

	// An attribute may own a change, which is deleted when the attribute is replaced or dropped. Place is that
	// of a change in the index of a conversation. The attribute must then be on that conversation's namespace.
	// A change that is in no index has no Place, and its attribute may be on any namespace.
	At    At  `cbor:"4,keyasint,omitempty"`
	Place Seq `cbor:"5,keyasint,omitempty"`
}

// Namespace says whose attributes are meant: those of the conversation that User sees at With, those of User if
// With is zero, or those of the whole store if all fields are. The latter count against no quota.
type Namespace struct {
	Tenant string  `cbor:"1,keyasint,omitempty"`
	User   string  `cbor:"2,keyasint,omitempty"`
	With   Address `cbor:"3,keyasint,omitzero"`
}

// NamespaceOf returns the namespace of an op's conversation.
func NamespaceOf(o *Op) Namespace { return Namespace{o.Tenant, UserOf(o.From), o.To} }

// KeyOfNamespace returns a store's key for a namespace. The functions are those of NewTxn.
func KeyOfNamespace[K any](s Namespace, conversation func(tenant, user string, with Address) K, user func(tenant, user string) K) (key K) {
	switch {
	case s.With != Address{}:
		return conversation(s.Tenant, s.User, s.With)
	case s.User != "":
		return user(s.Tenant, s.User)
	}
	return key
}

// Keys are the keys from From on that are below To.
type Keys struct {
	From []byte `cbor:"1,keyasint,omitempty"`
	To   []byte `cbor:"2,keyasint,omitempty"`
}

// Only returns the range that has one key.
func Only(key []byte) Keys { return Keys{key, append(slices.Clip(key), 0)} }

// Under returns the keys that begin with a prefix, whose first byte must not be 0xff.
func Under(prefix []byte) Keys {
	end := bytes.Clone(prefix)
	for end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	end[len(end)-1]++
	return Keys{prefix, end}
}

// IsOneKey reports whether a range is a result of Only.
func (k Keys) IsOneKey() bool {
	return len(k.To) == len(k.From)+1 && k.To[len(k.From)] == 0 && bytes.HasPrefix(k.To, k.From)
}

// AttributeRange names some attributes of a namespace, for an AttributesQuery.
type AttributeRange struct {
	Namespace Namespace `cbor:"1,keyasint"`
	Keys      Keys      `cbor:"2,keyasint"`
	Most      int       `cbor:"3,keyasint,omitempty"` // the first ones; 0: all
}
