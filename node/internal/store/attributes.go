package store

import (
	"bytes"
	"cmp"
	"iter"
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

// NamespaceRange names some attributes of a namespace, for a Txn's store.
type NamespaceRange[K comparable] struct {
	Namespace K
	From, To  string // see Keys
	Tenant    string // whose quota they count against
}

// attributeCache has the attributes that a Txn has read and written.
type attributeCache[K comparable] struct {
	// Wanted names the attributes that the store must pass to Txn.Found.
	Wanted map[NamespaceRange[K]]bool
	// WantedHeads names single attributes that the store must then pass to Txn.FoundHead.
	WantedHeads map[NamespaceRange[K]]bool
	// Cleared names the attributes that the store must delete, with the changes that they own, before it
	// writes Txn.Written. Ranges may overlap. A store without attributes ignores them.
	Cleared map[NamespaceRange[K]]bool

	namespaces map[K]map[string]*HeldAttribute[K]
}

// HeldAttribute is an attribute in a Txn.
type HeldAttribute[K comparable] struct {
	Attribute
	Namespace K `json:"Shelf"` // as the frozen samples name it
	Tenant    string
	dirty     bool
	cut       bool // Value may lack its end
}

// HeadBytes is how much of a value Txn.FoundHead needs.
const HeadBytes = 64

func (d *Txn[K]) mark(set *map[NamespaceRange[K]]bool, namespace K, keys Keys) {
	if *set == nil {
		*set = map[NamespaceRange[K]]bool{}
	}
	(*set)[NamespaceRange[K]{namespace, string(keys.From), string(keys.To), d.tenant}] = true
}

// needAttribute names an attribute that a rule reads, and needAttributes a range of them.
func (d *Txn[K]) needAttribute(namespace K, key []byte) { d.needAttributes(namespace, Only(key)) }
func (d *Txn[K]) needAttributes(namespace K, keys Keys) { d.mark(&d.Wanted, namespace, keys) }

// needHead names an attribute that may be large, and of whose value a rule reads no more than HeadBytes.
func (d *Txn[K]) needHead(namespace K, key []byte) { d.mark(&d.WantedHeads, namespace, Only(key)) }

// FoundHead is Found for an attribute whose value the store has cut after HeadBytes.
func (d *Txn[K]) FoundHead(namespace K, n Attribute) {
	if d.attribute(namespace, n.Key) == nil {
		d.hold(&HeldAttribute[K]{Attribute: n, Namespace: namespace, cut: len(n.Value) == HeadBytes})
	}
}

// Found gives the Txn an attribute that it wants, and which it keeps.
func (d *Txn[K]) Found(namespace K, n Attribute) {
	d.hold(&HeldAttribute[K]{Attribute: n, Namespace: namespace})
}

func (d *Txn[K]) hold(n *HeldAttribute[K]) {
	if d.namespaces == nil {
		d.namespaces = map[K]map[string]*HeldAttribute[K]{}
	}
	if d.namespaces[n.Namespace] == nil {
		d.namespaces[n.Namespace] = map[string]*HeldAttribute[K]{}
	}
	d.namespaces[n.Namespace][string(n.Key)] = n
}

// attribute returns an attribute that was needed, or nil if there is none. The caller must not change it.
func (d *Txn[K]) attribute(namespace K, key []byte) *Attribute {
	if n := d.namespaces[namespace][string(key)]; n != nil {
		return &n.Attribute
	}
	return nil
}

// attributes returns the attributes of a range that was needed, in the order of their keys.
func (d *Txn[K]) attributes(namespace K, keys Keys) (found []Attribute) {
	for key, n := range d.namespaces[namespace] {
		if key >= string(keys.From) && key < string(keys.To) {
			found = append(found, n.Attribute)
		}
	}
	slices.SortFunc(found, func(a, b Attribute) int { return bytes.Compare(a.Key, b.Key) })
	return found
}

// putAttribute adds or replaces an attribute. The rule has checked the quota.
func (d *Txn[K]) putAttribute(namespace K, n Attribute) {
	d.dropAttribute(namespace, n.Key)
	d.hold(&HeldAttribute[K]{Attribute: n, Namespace: namespace, Tenant: d.tenant, dirty: true})
}

// dropAttribute deletes an attribute, and dropAttributes a range of them. They need not have been read.
func (d *Txn[K]) dropAttribute(namespace K, key []byte) {
	d.mark(&d.Cleared, namespace, Only(key))
	d.release(namespace, key)
}

func (d *Txn[K]) dropAttributes(namespace K, keys Keys) {
	d.mark(&d.Cleared, namespace, keys)
	for _, n := range d.attributes(namespace, keys) {
		d.release(namespace, n.Key)
	}
}

// release forgets an attribute. If it owns a fresh change, that is never written.
func (d *Txn[K]) release(namespace K, key []byte) {
	n := d.attribute(namespace, key)
	if n == nil {
		return
	}
	delete(d.namespaces[namespace], string(key))
	if c := d.fresh(n.At); c != nil {
		c.Kind, c.Gone, c.Payload, c.Data = 0, true, nil, ""
	}
}

// fresh returns a change of this Txn, or nil.
func (d *Txn[K]) fresh(at At) *Change {
	i, found := slices.BinarySearchFunc(d.Fresh, at, func(c Change, at At) int { return cmp.Compare(c.At, at) })
	if !found {
		return nil
	}
	return &d.Fresh[i]
}

// Replaces reports whether Written has an attribute with a key.
func (d *Txn[K]) Replaces(namespace K, key []byte) bool {
	n := d.namespaces[namespace][string(key)]
	return n != nil && n.dirty
}

// Written returns the attributes that the store must write, in any order.
func (d *Txn[K]) Written() iter.Seq[*HeldAttribute[K]] {
	return func(yield func(*HeldAttribute[K]) bool) {
		for _, namespace := range d.namespaces {
			for _, n := range namespace {
				if n.dirty && !yield(n) {
					return
				}
			}
		}
	}
}
