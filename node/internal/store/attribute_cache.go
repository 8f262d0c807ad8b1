package store

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
)

// attributeCache has the attributes that a Txn has needed and written.
//
// A store gives the Txn the single attributes in one of two ways. One that reads over a network fetches all of Txn.Needed
// at once. One that reads its own disk sets ReadAttribute, and so spares those that no rule looks at.
//
// Invariant: a rule sees a stored attribute only if an op of the Txn has needed it, so both ways give the same result.
type attributeCache[K comparable] struct {
	// Wanted names the ranges whose attributes the store must pass to Txn.Found.
	Wanted map[NamespaceRange[K]]bool
	// Cleared names the ranges whose attributes the store must delete, with the changes that they own, before it
	// writes Txn.Changed. Ranges may overlap. A store without attributes ignores them.
	Cleared map[NamespaceRange[K]]bool
	// ReadAttribute returns a stored attribute, of whose value it needs only HeadBytes unless whole is set. It may be nil.
	ReadAttribute func(namespace K, key []byte, whole bool) (n Attribute, exists bool)

	namespaces map[K]*heldNamespace[K]
	unused     []HeldAttribute[K] // allocated together

	totalsCache
}

// NamespaceRange names some attributes of a namespace, for a Txn's store.
type NamespaceRange[K comparable] struct {
	Namespace K
	From, To  string // see Keys
	Tenant    string // whose quota they count against
}

// HeldAttribute is an attribute in a Txn, or the fact that it does not exist.
type HeldAttribute[K comparable] struct {
	Attribute
	Namespace K `json:"Shelf"` // as the frozen samples name it
	Tenant    string

	need    extent // what the store is still to read
	exists  bool
	cut     bool   // Value may lack its end
	row     *IDRow // Value, once it has been decoded
	changed bool
	use     AttributeUse

	stored      Footprint
	knowsStored bool
}

// extent is how much of an attribute the rules read.
type extent uint8

const (
	unneeded extent = iota
	onlyHead
	wholeValue
)

// HeadBytes is how much of a value Txn.FoundHead needs.
const HeadBytes = 64

// Footprint is what a store must account for when it replaces or deletes an attribute.
type Footprint struct {
	Exists bool
	Size   int
	At     At
	Place  Seq
}

// Footprint returns that of an attribute which exists.
func (n *Attribute) Footprint() Footprint { return Footprint{true, n.Size, n.At, n.Place} }

// AttributeUse says whether a cache of the store should have an attribute that is written.
type AttributeUse uint8

const (
	ReadOften AttributeUse = iota
	ReadSeldom
)

// Exists is false for an attribute that a rule has dropped.
func (n *HeldAttribute[K]) Exists() bool { return n.exists }

// NeedsWhole reports whether the store must pass a needed attribute to Txn.Found, instead of Txn.FoundHead.
func (n *HeldAttribute[K]) NeedsWhole() bool { return n.need == wholeValue }

// Use concerns an attribute that a rule has written.
func (n *HeldAttribute[K]) Use() AttributeUse { return n.use }

// Stored returns what the store has under the attribute's key, unless the Txn has not learnt that.
func (n *HeldAttribute[K]) Stored() (_ Footprint, known bool) { return n.stored, n.knowsStored }

// heldNamespace has the attributes of one namespace. Most have few, which are found faster without a map.
type heldNamespace[K comparable] struct {
	all   []*HeldAttribute[K]
	byKey map[string]*HeldAttribute[K] // nil up to fewAttributes
}

const fewAttributes = 24

// find returns nil if s is nil or lacks the key.
func (s *heldNamespace[K]) find(key []byte) *HeldAttribute[K] {
	switch {
	case s == nil:
		return nil
	case s.byKey != nil:
		return s.byKey[string(key)]
	}
	for _, n := range s.all {
		if bytes.Equal(n.Key, key) {
			return n
		}
	}
	return nil
}

func (s *heldNamespace[K]) add(n *HeldAttribute[K]) {
	if s.all = append(s.all, n); len(s.all) <= fewAttributes {
		return
	}
	if s.byKey == nil {
		s.byKey = map[string]*HeldAttribute[K]{}
	}
	for _, n := range s.all[len(s.byKey):] {
		s.byKey[string(n.Key)] = n
	}
}

// in returns the attributes of a range. s may be nil.
func (s *heldNamespace[K]) in(keys Keys) (found []*HeldAttribute[K]) {
	if s == nil {
		return nil
	}
	for _, n := range s.all {
		if bytes.Compare(n.Key, keys.From) >= 0 && bytes.Compare(n.Key, keys.To) < 0 {
			found = append(found, n)
		}
	}
	return found
}

// hold returns the place of an attribute, and keeps key if that is new.
func (d *Txn[K]) hold(namespace K, key []byte) *HeldAttribute[K] {
	s := d.namespaces[namespace]
	if n := s.find(key); n != nil {
		return n
	}
	if d.namespaces == nil {
		d.namespaces = make(map[K]*heldNamespace[K], len(d.ops))
	}
	if s == nil {
		s = &heldNamespace[K]{all: make([]*HeldAttribute[K], 0, 4)}
		d.namespaces[namespace] = s
	}
	if len(d.unused) == 0 {
		d.unused = make([]HeldAttribute[K], min(2*len(d.ops)+1, 64))
	}
	n := &d.unused[0]
	n.Namespace, n.Key, d.unused = namespace, key, d.unused[1:]
	s.add(n)
	return n
}

func (d *Txn[K]) mark(set *map[NamespaceRange[K]]bool, namespace K, keys Keys) {
	if *set == nil {
		*set = map[NamespaceRange[K]]bool{}
	}
	(*set)[NamespaceRange[K]{namespace, string(keys.From), string(keys.To), d.tenant}] = true
}

// needAttribute names an attribute that a rule reads, and needAttributes a range of them.
func (d *Txn[K]) needAttribute(namespace K, key []byte) { d.hold(namespace, key).need = wholeValue }
func (d *Txn[K]) needAttributes(namespace K, keys Keys) { d.mark(&d.Wanted, namespace, keys) }

// needHead names an attribute that may be large, and of whose value a rule reads no more than HeadBytes.
func (d *Txn[K]) needHead(namespace K, key []byte) {
	n := d.hold(namespace, key)
	n.need = max(n.need, onlyHead)
}

// Found gives the Txn an attribute that it wants, and which it keeps.
func (d *Txn[K]) Found(namespace K, n Attribute) { d.hold(namespace, n.Key).learn(n, wholeValue) }

// FoundHead is Found for an attribute whose value the store has cut after HeadBytes.
func (d *Txn[K]) FoundHead(namespace K, n Attribute) {
	if held := d.hold(namespace, n.Key); !held.exists {
		held.learn(n, onlyHead)
	}
}

func (n *HeldAttribute[K]) learn(stored Attribute, read extent) {
	if n.cut = read == onlyHead && len(stored.Value) >= HeadBytes; n.cut {
		stored.Value = stored.Value[:HeadBytes]
	}
	stored.Key = n.Key
	n.Attribute, n.exists, n.need = stored, true, unneeded
	n.stored, n.knowsStored = stored.Footprint(), true
}

// readHeld returns n, or nil if n is nil or does not exist.
func (d *Txn[K]) readHeld(n *HeldAttribute[K]) *HeldAttribute[K] {
	if n != nil && n.need != unneeded && d.ReadAttribute != nil {
		if stored, exists := d.ReadAttribute(n.Namespace, n.Key, n.need == wholeValue); exists {
			n.learn(stored, n.need)
		}
		n.need, n.knowsStored = unneeded, true
	}
	if n == nil || !n.exists {
		return nil
	}
	return n
}

// heldAttribute is attribute with all that the Txn knows.
func (d *Txn[K]) heldAttribute(namespace K, key []byte) *HeldAttribute[K] {
	return d.readHeld(d.namespaces[namespace].find(key))
}

// attribute returns an attribute that was needed, or nil if there is none. The caller must not change its bytes.
func (d *Txn[K]) attribute(namespace K, key []byte) *Attribute {
	if n := d.heldAttribute(namespace, key); n != nil {
		return new(n.Attribute)
	}
	return nil
}

// attributes returns the attributes of a range that was needed, in the order of their keys.
func (d *Txn[K]) attributes(namespace K, keys Keys) (found []Attribute) {
	for _, n := range d.namespaces[namespace].in(keys) {
		if d.readHeld(n) != nil {
			found = append(found, n.Attribute)
		}
	}
	slices.SortFunc(found, func(a, b Attribute) int { return bytes.Compare(a.Key, b.Key) })
	return found
}

// putAttribute adds or replaces an attribute. The rule has checked the quota.
func (d *Txn[K]) putAttribute(namespace K, n Attribute) *HeldAttribute[K] {
	held := d.dropAttribute(namespace, n.Key)
	held.Attribute, held.exists = n, true
	return held
}

// dropAttribute deletes an attribute, and dropAttributes a range of them. They need not have been read.
func (d *Txn[K]) dropAttribute(namespace K, key []byte) *HeldAttribute[K] {
	n := d.hold(namespace, key)
	d.release(n)
	return n
}

func (d *Txn[K]) dropAttributes(namespace K, keys Keys) {
	d.mark(&d.Cleared, namespace, keys)
	for _, n := range d.namespaces[namespace].in(keys) {
		d.release(n)
	}
}

// release empties an attribute. If it owns a fresh change, that is never written.
func (d *Txn[K]) release(n *HeldAttribute[K]) {
	if c := d.fresh(n.At); c != nil {
		c.Kind, c.Gone, c.Payload, c.Data = 0, true, nil, ""
	}
	n.Attribute, n.Tenant, n.changed = Attribute{Key: n.Key}, d.tenant, true
	n.need, n.exists, n.cut, n.row = unneeded, false, false, nil
}

// assumeStored spares the store a read before it writes an attribute, where a rule knows what that read would find.
func (n *HeldAttribute[K]) assumeStored(stored Footprint, use AttributeUse) {
	if n.use = use; !n.knowsStored {
		n.stored, n.knowsStored = stored, true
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

// Changes reports whether Changed has an attribute with a key.
func (d *Txn[K]) Changes(namespace K, key []byte) bool {
	n := d.namespaces[namespace].find(key)
	return n != nil && n.changed
}

// Needed returns the single attributes that a store without ReadAttribute must look for, in any order.
func (d *Txn[K]) Needed() iter.Seq[*HeldAttribute[K]] {
	return d.heldIf(func(n *HeldAttribute[K]) bool { return n.need != unneeded })
}

// Changed returns the attributes that the store must write or delete, in any order. The change that a former value owns
// goes with it.
func (d *Txn[K]) Changed() iter.Seq[*HeldAttribute[K]] {
	d.encodeTotals()
	return d.heldIf(func(n *HeldAttribute[K]) bool { return n.changed })
}

// Written returns those of Changed that exist.
func (d *Txn[K]) Written() iter.Seq[*HeldAttribute[K]] {
	d.encodeTotals()
	return d.heldIf(func(n *HeldAttribute[K]) bool { return n.changed && n.exists })
}

func (d *Txn[K]) heldIf(wanted func(*HeldAttribute[K]) bool) iter.Seq[*HeldAttribute[K]] {
	return func(yield func(*HeldAttribute[K]) bool) {
		for _, s := range d.namespaces {
			for _, n := range s.all {
				if wanted(n) && !yield(n) {
					return
				}
			}
		}
	}
}
