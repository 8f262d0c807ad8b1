package mqttstate

import (
	"bytes"
	"cmp"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// This file deletes what a user has published. No index leads from a user to messages, because every
// publish would pay for it. Instead a node searches the tenant's rows page by page, which holds up no
// batch, and sends a Purge for what it finds.

// Purge deletes messages although something refers to them. A Fetch finds them gone. They count for the
// quota until the last queue has passed them.
type Purge struct {
	Messages []uint64 `cbor:"1,keyasint,omitempty"`
	Retained [][]byte `cbor:"2,keyasint,omitempty"` // keys of retained messages that may be among these
}

func (b *batch) purge(c *Purge) {
	for _, at := range c.Messages {
		b.delete(key(rowMessage, at))
	}
	b.retainedToCheck = append(b.retainedToCheck, c.Retained...)
}

// purged reports whether this batch has deleted a message.
func (b *batch) purged(at uint64) bool {
	value, written := b.writes[string(key(rowMessage, at))]
	return written && value == nil
}

// recordMove records an entry that is added to a queue, if it comes from another one.
func (b *batch) recordMove(tenant string, e *entry) {
	if e.Share != "" && !e.Kept && e.At <= b.began {
		b.moved[tenant] = b.Last
	}
}

// Search asks for a page of the messages of a user. The first one has only Tenant and User.
type Search struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	User   string `cbor:"2,keyasint"`
	After  []byte `cbor:"3,keyasint,omitempty"` // the last key that was looked at
	// Began is the position before this pass over the queues. 0: the retained messages come first.
	Began uint64 `cbor:"4,keyasint,omitempty"`
	// Again says that only the messages of shares are left, which may have moved behind the last pass.
	Again bool `cbor:"5,keyasint,omitempty"`
}

// Found answers a Search.
type Found struct {
	Purge Purge   `cbor:"1,keyasint,omitzero"`
	Next  *Search `cbor:"2,keyasint,omitempty"` // nil: this is the last page
}

// Limits of a Found. Its last chunk may exceed them.
const (
	searchMessages = 4096
	searchBytes    = 16 << 20
)

func (q *Search) wrote(from string) bool { return wire.ClientID{ID: from}.User() == q.User }

// Search answers a question.
func (l *State) Search(rows Rows, q Search) (found Found, err error) {
	if !l.Used() { // a database may not have the table
		return found, nil
	}
	retained := q.Began == 0
	if retained {
		q.After, err = q.inRetained(rows, &found.Purge)
	} else {
		q.After, err = q.inQueues(rows, &found.Purge)
	}
	if found.Next = &q; err != nil || q.After != nil {
		return found, err
	}
	err = l.read(func() error {
		if !retained && max(l.moved[q.Tenant], l.loaded) <= q.Began {
			found.Next = nil
		}
		q.Began, q.Again = l.Last, !retained
		return nil
	})
	if err == nil && retained {
		err = q.inBroadcasts(l, rows, &found.Purge)
	}
	return found, err
}

// inBroadcasts must precede the pass over the queues, into whose rows these messages move.
func (q *Search) inBroadcasts(l *State, rows Rows, to *Purge) error {
	var wanted []uint64
	size := 0
	err := l.read(func() error {
		for _, c := range l.broadcasts {
			if c.Tenant == q.Tenant && !c.Entry.Kept {
				wanted, size = append(wanted, c.Entry.At), size+c.Entry.Size
			}
		}
		return nil
	})
	return cmp.Or(err, q.pick(rows, wanted, size, to))
}

// page returns the next rows of a range.
func (q *Search) page(rows Rows, in Range) ([]Row, error) {
	if bytes.Compare(q.After, in.From) >= 0 {
		in.From = successor(q.After)
	}
	return scan(rows, in)
}

// inRetained and inQueues return the last key that they have looked at, or nil at the end.
func (q *Search) inRetained(rows Rows, to *Purge) ([]byte, error) {
	page, err := q.page(rows, retainedRange(q.Tenant, "#", pageRows))
	for _, row := range page {
		var r retained
		if err := decode(row.Value, &r); err != nil {
			return nil, err
		}
		if q.wrote(r.From) {
			to.Messages, to.Retained = append(to.Messages, r.At), append(to.Retained, row.Key)
		}
	}
	if len(page) < pageRows {
		return nil, err
	}
	return page[pageRows-1].Key, err
}

func (q *Search) inQueues(rows Rows, to *Purge) (last []byte, err error) {
	page, err := q.page(rows, Range{[]byte{rowChunk}, []byte{rowChunk + 1}, pageRows})
	if err != nil || len(page) == 0 {
		return nil, err
	}
	ours, err := queuesOf(rows, q.Tenant, page)
	if err != nil {
		return nil, err
	}
	var wanted []uint64
	size, known := 0, map[uint64]bool{}
	for i := 0; i < len(page) && size < searchBytes && len(wanted) < searchMessages; i++ {
		queue := numberIn(page[i].Key)
		if !ours[queue] {
			last = key(rowChunk, queue+1) // is before all rows of the next one
			continue
		}
		var chunk []entry
		if err := decode(page[i].Value, &chunk); err != nil {
			return nil, err
		}
		for _, e := range chunk {
			if !e.Kept && !known[e.At] && (e.Share != "" || !q.Again) {
				known[e.At], wanted, size = true, append(wanted, e.At), size+e.Size
			}
		}
		last = page[i].Key
	}
	if len(page) < pageRows && bytes.Compare(last, page[len(page)-1].Key) >= 0 {
		last = nil
	}
	return last, q.pick(rows, wanted, size, to)
}

// pick reads messages that have size bytes together, and adds those of the user to a Purge.
func (q *Search) pick(rows Rows, at []uint64, size int, to *Purge) error {
	if size > 2*searchBytes && len(at) > 1 { // one chunk has many large ones
		half := len(at) / 2
		return cmp.Or(q.pick(rows, at[:half], size/2, to), q.pick(rows, at[half:], size/2, to))
	}
	messages, err := readMessages(rows, at)
	for _, e := range messages {
		if m, err := mqttmsg.Decode(e.Message); err == nil && q.wrote(m.From) {
			to.Messages = append(to.Messages, e.At)
		}
	}
	return err
}

// queuesOf tells which queues of some chunks belong to a tenant.
func queuesOf(rows Rows, tenant string, chunks []Row) (map[uint64]bool, error) {
	var keys [][]byte
	for _, row := range slices.CompactFunc(slices.Clone(chunks), func(x, y Row) bool { return numberIn(x.Key) == numberIn(y.Key) }) {
		// In this order, because the session may end meanwhile.
		keys = append(keys, key(rowSession, numberIn(row.Key)), key(rowEnded, numberIn(row.Key)))
	}
	values, err := rows.Get(keys)
	ours := map[uint64]bool{}
	for i := 0; i < len(values) && err == nil; i += 2 {
		var s record
		var ended endedQueue
		switch {
		case values[i] != nil:
			err = decode(values[i], &s)
			ours[numberIn(keys[i])] = s.Tenant == tenant
		case values[i+1] != nil:
			err = decode(values[i+1], &ended)
			ours[numberIn(keys[i])] = ended.Tenant == tenant
		}
	}
	return ours, err
}
