package store

import (
	"bytes"
	"slices"

	"imroute/mesh/wire"
)

// IDs selects the ids of one tenant for an operator's list.
type IDs struct {
	ID       wire.ClientID
	IsPrefix bool     // ID is the beginning of the ids, and may be empty
	Except   []string // longer prefixes, sorted
}

// in returns the ranges of the ids in an index that is sorted by id.
func (s IDs) in(index byte) (ranges []Keys) {
	rest := indexWithPrefix(index, s.ID)
	if !s.IsPrefix {
		return []Keys{Under(append(rest.From, 0))}
	}
	for _, prefix := range s.Except {
		gap := indexWithPrefix(index, wire.ClientID{Tenant: s.ID.Tenant, ID: prefix})
		if bytes.Compare(gap.From, rest.From) >= 0 { // otherwise it is within the last one
			ranges, rest.From = append(ranges, Keys{rest.From, gap.From}), gap.To
		}
	}
	return append(ranges, rest)
}

// Paging names a page of a list.
type Paging struct {
	From []byte // as the last page has returned it; nil: the first page
	Most int
}

// ErrForeignCursor refuses a Paging.From that the list cannot have returned.
var ErrForeignCursor = wire.Errorf(wire.BadRequest, "the cursor is not from this listing: start again without one")

// readEntries returns the entries of a page in some ranges that do not overlap. next is where they continue, or nil.
func (p Paging) readEntries(ask Asking, ranges []Keys) (entries []IndexEntry, next []byte, _ error) {
	if p.From != nil {
		i := slices.IndexFunc(ranges, func(k Keys) bool { return bytes.Compare(k.From, p.From) <= 0 && bytes.Compare(p.From, k.To) < 0 })
		if i < 0 {
			return nil, nil, ErrForeignCursor
		}
		ranges = slices.Concat([]Keys{{p.From, ranges[i].To}}, ranges[i+1:])
	}
	for _, keys := range ranges {
		more, err := ReadIndex(ask, keys, p.Most+1-len(entries))
		if err != nil {
			return nil, nil, err
		}
		if entries = append(entries, more...); len(entries) > p.Most {
			return entries[:p.Most], entries[p.Most].Position, nil
		}
	}
	return entries, nil, nil
}

// rowsInQuery bounds what a store reads in vain when a reply is cut.
const rowsInQuery = 32

// readRowsOfPage is readEntries that also visits the rows which still exist: see visitRows.
func (p Paging) readRowsOfPage(ask Asking, ranges []Keys, visit func(IndexEntry, *IDRow) (int, error)) (next []byte, _ error) {
	entries, next, err := p.readEntries(ask, ranges)
	if err != nil {
		return nil, err
	}
	return visitRows(ask, entries, next, func(e IndexEntry, row *IDRow) (int, error) {
		if row == nil {
			return 0, nil
		}
		return visit(e, row)
	})
}

// visitRows passes the row of each entry of a page, or nil if there is none. visit returns the bytes that it adds to the page,
// which ends early at MaxReply. The result is where the list continues then, and otherwise next.
func visitRows(ask Asking, entries []IndexEntry, next []byte, visit func(IndexEntry, *IDRow) (int, error)) ([]byte, error) {
	for size := 0; len(entries) > 0; {
		q := AttributesQuery{Cut: true}
		for _, e := range entries[:min(len(entries), rowsInQuery)] {
			q.Ranges = append(q.Ranges, e.attributeRange())
		}
		found, err := askRanges(ask, q)
		if err != nil {
			return nil, err
		}
		for i := range found {
			if size >= MaxReply {
				return entries[i].Position, nil
			}
			var row *IDRow
			if len(found[i]) > 0 {
				row = idRowOf(&found[i][0])
			}
			added, err := visit(entries[i], row)
			if err != nil {
				return nil, err
			}
			size += added
		}
		entries = entries[len(found):]
	}
	return next, nil
}

func (n IDRowName) attributeRange() AttributeRange {
	return AttributeRange{Namespace: namespaceOfID(n.ID), Keys: Only(idRowKey(n.ID.ID, n.Key))}
}

// readIDRowSizes returns the attribute of each row without its value, or nil where there is none.
func readIDRowSizes(ask Asking, names []IDRowName) ([]*Attribute, error) {
	if len(names) == 0 {
		return nil, nil
	}
	q := AttributesQuery{OnlyKeys: true}
	for _, name := range names {
		q.Ranges = append(q.Ranges, name.attributeRange())
	}
	found, err := askRanges(ask, q)
	if err != nil {
		return nil, err
	}
	rows := make([]*Attribute, len(names))
	for i := range found {
		if len(found[i]) > 0 {
			rows[i] = &found[i][0]
		}
	}
	return rows, nil
}
