package mqttstate

import (
	"slices"

	"imroute/mesh/wire"
)

// Subscriptions come by the hundred, and most of them match a few retained messages or none. With a database,
// each search would be a round trip. So the rows of all small searches are read beforehand, together.

const (
	// aheadRows is where a search stops being small.
	aheadRows = 16
	// aheadBytes bounds the messages that are read beforehand.
	aheadBytes = 512 << 10
)

// rowsAhead is Rows with some answers in memory. It changes no result while the rows stay as they are.
type rowsAhead struct {
	Rows
	ranges map[[2]string][]Row // complete ones, by From and To
	values map[string][]byte
	found  [][]byte // the values of all retained rows among these
}

func boundsOf(in Range) [2]string { return [2]string{string(in.From), string(in.To)} }

func (r *rowsAhead) Scan(ranges []Range) ([][]Row, error) {
	all := make([][]Row, len(ranges))
	for i, in := range ranges {
		rows, known := r.ranges[boundsOf(in)]
		if !known || len(rows) > in.Limit {
			return r.Rows.Scan(ranges)
		}
		all[i] = rows
	}
	return all, nil
}

func (r *rowsAhead) Get(keys [][]byte) ([][]byte, error) {
	all := make([][]byte, len(keys))
	for i, k := range keys {
		value, known := r.values[string(k)]
		if !known {
			return r.Rows.Get(keys)
		}
		all[i] = value
	}
	return all, nil
}

func (r *rowsAhead) load(keys [][]byte) ([][]byte, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	values, err := r.Rows.Get(keys)
	if err != nil {
		return nil, err
	}
	for i, value := range values {
		r.values[string(keys[i])] = value
	}
	return values, nil
}

// searches has what the searches for some filters will read.
type searches struct {
	ranges []Range
	keys   [][]byte
}

// add needs the lock of the index.
func (s *searches) add(x retainedIndex, tenant, filter string) {
	in, terms := retainedRange(tenant, filter, aheadRows), filterTerms(filter)
	if len(terms) == 0 || x.postings == nil {
		s.ranges = append(s.ranges, in)
	} else if c := x.search(terms, in, aheadRows); c.next == nil {
		s.keys = append(s.keys, c.keys...)
	}
}

func (s *searches) read(rows Rows) (r *rowsAhead, err error) {
	r = &rowsAhead{Rows: rows, ranges: make(map[[2]string][]Row, len(s.ranges)), values: map[string][]byte{}}
	r.found, err = r.load(s.keys)
	if err != nil || len(s.ranges) == 0 {
		return r, err
	}
	all, err := rows.Scan(s.ranges)
	if err != nil {
		return r, err
	}
	for i, found := range all {
		if len(found) == aheadRows {
			continue
		}
		r.ranges[boundsOf(s.ranges[i])] = found
		for _, row := range found {
			r.found = append(r.found, row.Value)
		}
	}
	return r, nil
}

// retainedRows returns the rows for the searches of the batch. Its first call reads ahead for all of them.
func (b *batch) retainedRows() (_ Rows, err error) {
	if b.searched != nil {
		return b.searched, nil
	}
	var all searches
	for i := range b.ops {
		var c struct {
			Subscribe Subscribe `cbor:"4,keyasint"` // of Command
		}
		sub := &c.Subscribe.Subscription
		if wire.UnmarshalLong(b.ops[i].Command, &c) == nil && c.Subscribe.Retained && sub.QoS > 0 && sub.Share == "" {
			all.add(b.byLevel, b.ops[i].Client.Tenant, sub.Filter)
		}
	}
	b.searched = b.rows
	if len(all.ranges)+len(all.keys) > 1 {
		b.searched, err = all.read(b.rows)
	}
	return b.searched, err
}

// ReadAhead returns rows from which RetainedPage reads the first pages of these filters in few round trips. The At
// of such a page is too high: the caller must replace it with one from before this call.
func (l *State) ReadAhead(rows Rows, tenant string, filters []string) (Rows, error) {
	var all searches
	err := l.readPart(retainedTopics, func(t *totals) {
		for i := 0; i < len(filters) && t.Retained > 0; i++ {
			all.add(l.byLevel, tenant, filters[i])
		}
	})
	if err != nil {
		return nil, err
	}
	ahead, err := all.read(rows)
	if err != nil {
		return nil, err
	}
	var messages [][]byte
	size := 0
	for _, value := range slices.DeleteFunc(ahead.found, func(v []byte) bool { return v == nil }) {
		var r retained
		if err := decode(value, &r); err != nil {
			return nil, err
		}
		size += r.Size
		if size > aheadBytes {
			break
		}
		messages = append(messages, key(rowMessage, r.At))
	}
	_, err = ahead.load(messages)
	return ahead, err
}
