package store

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
)

// Note is a key and a value that a store keeps without knowing what they mean. So the rules and the
// queries that use notes are written once for both stores. Notes belong to Format6.
type Note struct {
	Key   []byte `cbor:"1,keyasint"`
	Value []byte `cbor:"2,keyasint,omitempty"`
	Size  int    `cbor:"3,keyasint,omitempty"` // bytes that count against the tenant's quota

	// A note may own a change, which is deleted when the note is replaced or dropped. Place is that
	// of a change in the index of a conversation. The note must then be on that conversation's shelf.
	// A change that is in no index has no Place, and its note may be on any shelf.
	At    At  `cbor:"4,keyasint,omitempty"`
	Place Seq `cbor:"5,keyasint,omitempty"`
}

// Shelf says whose notes are meant: those of the conversation that User sees at With, those of User if
// With is zero, or those of the whole store if all fields are. The latter count against no quota.
type Shelf struct {
	Tenant string  `cbor:"1,keyasint,omitempty"`
	User   string  `cbor:"2,keyasint,omitempty"`
	With   Address `cbor:"3,keyasint,omitzero"`
}

// ShelfOf returns the shelf of an op's conversation.
func ShelfOf(o *Op) Shelf { return Shelf{o.Tenant, UserOf(o.From), o.To} }

// KeyOfShelf returns a store's key for a shelf. The functions are those of NewDraft.
func KeyOfShelf[K any](s Shelf, conversation func(tenant, user string, with Address) K, user func(tenant, user string) K) (key K) {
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

// NoteRange names some notes of a shelf, for a NotesQuery.
type NoteRange struct {
	Shelf Shelf `cbor:"1,keyasint"`
	Keys  Keys  `cbor:"2,keyasint"`
	Most  int   `cbor:"3,keyasint,omitempty"` // the first ones; 0: all
}

// ShelfRange names some notes of a shelf, for a Draft's store.
type ShelfRange[K comparable] struct {
	Shelf    K
	From, To string // see Keys
	Tenant   string // whose quota they count against
}

// notebook is the notes that a Draft has read and written.
type notebook[K comparable] struct {
	// Wanted names the notes that the store must pass to Draft.Found.
	Wanted map[ShelfRange[K]]bool
	// Cleared names the notes that the store must delete, with the changes that they own, before it
	// writes Draft.Written. Ranges may overlap. A store without notes ignores them.
	Cleared map[ShelfRange[K]]bool

	shelves map[K]map[string]*HeldNote[K]
}

// HeldNote is a note in a Draft.
type HeldNote[K comparable] struct {
	Note
	Shelf  K
	Tenant string
	dirty  bool
}

func (d *Draft[K]) mark(set *map[ShelfRange[K]]bool, shelf K, keys Keys) {
	if *set == nil {
		*set = map[ShelfRange[K]]bool{}
	}
	(*set)[ShelfRange[K]{shelf, string(keys.From), string(keys.To), d.tenant}] = true
}

// needNote names a note that a rule reads, and needNotes a range of them.
func (d *Draft[K]) needNote(shelf K, key []byte) { d.needNotes(shelf, Only(key)) }
func (d *Draft[K]) needNotes(shelf K, keys Keys) { d.mark(&d.Wanted, shelf, keys) }

// Found gives the Draft a note that it wants, and which it keeps.
func (d *Draft[K]) Found(shelf K, n Note) { d.hold(&HeldNote[K]{Note: n, Shelf: shelf}) }

func (d *Draft[K]) hold(n *HeldNote[K]) {
	if d.shelves == nil {
		d.shelves = map[K]map[string]*HeldNote[K]{}
	}
	if d.shelves[n.Shelf] == nil {
		d.shelves[n.Shelf] = map[string]*HeldNote[K]{}
	}
	d.shelves[n.Shelf][string(n.Key)] = n
}

// note returns a note that was needed, or nil if there is none. The caller must not change it.
func (d *Draft[K]) note(shelf K, key []byte) *Note {
	if n := d.shelves[shelf][string(key)]; n != nil {
		return &n.Note
	}
	return nil
}

// notes returns the notes of a range that was needed, in the order of their keys.
func (d *Draft[K]) notes(shelf K, keys Keys) (found []Note) {
	for key, n := range d.shelves[shelf] {
		if key >= string(keys.From) && key < string(keys.To) {
			found = append(found, n.Note)
		}
	}
	slices.SortFunc(found, func(a, b Note) int { return bytes.Compare(a.Key, b.Key) })
	return found
}

// putNote adds or replaces a note. The rule has checked the quota.
func (d *Draft[K]) putNote(shelf K, n Note) {
	d.dropNote(shelf, n.Key)
	d.hold(&HeldNote[K]{Note: n, Shelf: shelf, Tenant: d.tenant, dirty: true})
}

// dropNote deletes a note, and dropNotes a range of them. They need not have been read.
func (d *Draft[K]) dropNote(shelf K, key []byte) {
	d.mark(&d.Cleared, shelf, Only(key))
	d.release(shelf, key)
}

func (d *Draft[K]) dropNotes(shelf K, keys Keys) {
	d.mark(&d.Cleared, shelf, keys)
	for _, n := range d.notes(shelf, keys) {
		d.release(shelf, n.Key)
	}
}

// release forgets a note. If it owns a fresh change, that is never written.
func (d *Draft[K]) release(shelf K, key []byte) {
	n := d.note(shelf, key)
	if n == nil {
		return
	}
	delete(d.shelves[shelf], string(key))
	if c := d.fresh(n.At); c != nil {
		c.Kind, c.Gone, c.Payload, c.Data = 0, true, nil, ""
	}
}

// fresh returns a change of this Draft, or nil.
func (d *Draft[K]) fresh(at At) *Change {
	i, found := slices.BinarySearchFunc(d.Fresh, at, func(c Change, at At) int { return cmp.Compare(c.At, at) })
	if !found {
		return nil
	}
	return &d.Fresh[i]
}

// Written returns the notes that the store must write, in any order.
func (d *Draft[K]) Written() iter.Seq[*HeldNote[K]] {
	return func(yield func(*HeldNote[K]) bool) {
		for _, shelf := range d.shelves {
			for _, n := range shelf {
				if n.dirty && !yield(n) {
					return
				}
			}
		}
	}
}
