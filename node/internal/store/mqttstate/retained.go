package mqttstate

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/walltime"
)

// retained is the row that names the retained message of a topic.
type retained struct {
	Topic   string `cbor:"1,keyasint"`
	At      uint64 `cbor:"2,keyasint"`
	Size    int    `cbor:"3,keyasint"`
	QoS     uint8  `cbor:"4,keyasint,omitempty"`
	Expires int64  `cbor:"5,keyasint,omitempty"`
	From    string `cbor:"6,keyasint,omitempty"`
	Private bool   `cbor:"7,keyasint,omitempty"` // the topic was a private group then
}

func (r *retained) expired(now int64, corrections walltime.Corrections) bool {
	return r.Expires != 0 && deadline(corrections, r.At, false, r.Expires) <= now
}

// keyedBytes is how much of a topic a key has. A digest stands for the rest, because PostgreSQL
// indexes no long keys.
const keyedBytes = 512

func retainedPrefix(tenant, topic string) []byte {
	return slices.Concat([]byte{rowRetained}, []byte(tenant), []byte{0}, []byte(topic[:min(len(topic), keyedBytes)]))
}

func retainedKey(tenant, topic string) []byte {
	if len(topic) <= keyedBytes {
		return retainedPrefix(tenant, topic)
	}
	return slices.Concat(retainedPrefix(tenant, topic), []byte{0}, digest(topic))
}

func tenantOf(retainedKey []byte) string {
	tenant, _, _ := bytes.Cut(retainedKey[1:], []byte{0})
	return string(tenant)
}

// retainedRange has the keys of all topics that a filter can match.
func retainedRange(tenant, name string, limit int) Range {
	wildcard := strings.IndexAny(name, "+#")
	if wildcard < 0 {
		k := retainedKey(tenant, name)
		return Range{k, successor(k), limit}
	}
	text := name[:wildcard]
	if name[wildcard] == '+' || wildcard == 0 || wildcard > keyedBytes {
		from := retainedPrefix(tenant, text)
		return Range{from, append(slices.Clip(from), 0xff), limit} // no text has this byte
	}
	// a/# matches a, too.
	return Range{retainedPrefix(tenant, text[:wildcard-1]), append(retainedPrefix(tenant, text), 0xff), limit}
}

// retain replaces the retained message of a topic. An empty one only deletes it.
func (b *batch) retain(tenant string, at uint64, m *mqttmsg.Message, size int) {
	k := string(retainedKey(tenant, m.Topic))
	if earlier := b.retains[k]; earlier != nil {
		b.hold(tenant, earlier.At, earlier.Size, -1)
	}
	b.retains[k] = nil
	if len(m.Payload) > 0 {
		b.retains[k] = &retained{m.Topic, at, size, m.QoS, m.Expires, m.From, b.privateGroup(tenant, m.Topic) != ""}
		b.hold(tenant, at, size, 1)
	}
}

// finishRetained writes the retained messages of the batch, and frees those that they replace.
func (b *batch) finishRetained() error {
	keys := make([][]byte, 0, len(b.retains))
	for k := range b.retains {
		keys = append(keys, []byte(k))
	}
	slices.SortFunc(b.retainedToCheck, bytes.Compare)
	for _, k := range slices.CompactFunc(b.retainedToCheck, bytes.Equal) {
		if _, replaced := b.retains[string(k)]; !replaced && len(k) > 0 && k[0] == rowRetained {
			keys = append(keys, k)
		}
	}
	if len(keys) == 0 {
		return nil
	}
	if err := b.fitIndex(b.rows); err != nil {
		return err
	}
	values, err := b.rows.Get(keys)
	if err != nil {
		return err
	}
	for i, k := range keys {
		next, replaced := b.retains[string(k)]
		if values[i] != nil {
			var old retained
			if err := decode(values[i], &old); err != nil {
				return err
			}
			if replaced || old.expired(b.now, b.corrections) || b.purged(old.At) {
				b.hold(tenantOf(k), old.At, old.Size, -1)
				b.delete(k)
				b.countRetained(&old, -1)
				if next == nil {
					b.byLevel.remove(string(k), old.Topic)
				}
			}
		}
		if next != nil {
			b.set(k, next)
			b.countRetained(next, 1)
			if values[i] == nil {
				b.byLevel.add(string(k), next.Topic)
			}
		}
	}
	return nil
}

func (b *batch) countRetained(r *retained, n int64) {
	b.Retained += n
	if r.Expires != 0 {
		b.Expiring += n
	}
}

// queueRetained queues the retained messages for a new subscription. That is one step with the
// subscription itself, so none of them comes after a newer message.
func (b *batch) queueRetained(sub *subscription) wire.Code {
	if b.Retained == 0 && len(b.retains) == 0 {
		return wire.OK
	}
	if b.scanned > MaxRetainedScan { // other ops must not wait longer
		return wire.Overloaded
	}
	s := sub.session
	in := retainedRange(s.Tenant, sub.Filter, MaxRetainedScan+1)
	rows, visited, err := b.searchRetained(sub.Filter, in)
	b.err, b.scanned = cmp.Or(b.err, err), b.scanned+visited
	if visited > MaxRetainedScan {
		sub.Unqueued = b.next()
		return wire.OK
	}
	var found []*retained
	for _, row := range rows {
		if _, replaced := b.retains[string(row.Key)]; !replaced {
			r := &retained{}
			b.err = cmp.Or(b.err, decode(row.Value, r))
			found = append(found, r)
		}
	}
	for k, r := range b.retains {
		if r != nil && k >= string(in.From) && k < string(in.To) {
			found = append(found, r)
		}
	}
	if !b.mayQueueRetained(sub, found) {
		sub.Unqueued = b.next()
		return wire.OK
	}
	slices.SortFunc(found, func(x, y *retained) int { return cmp.Compare(x.At, y.At) })
	for _, r := range found {
		var how mqttmsg.Match
		matches := filter.Match(sub.Filter, r.Topic) && how.Add(sub.options(), &mqttmsg.Message{From: r.From, QoS: r.QoS}, s.ID)
		if matches && how.QoS > 0 && !r.expired(b.now, b.corrections) {
			b.enqueue(s, entry{At: r.At, Size: r.Size, QoS: how.QoS, Retain: true, IDs: how.IDs, Expires: r.Expires})
		}
	}
	return wire.OK
}

// searchRetained returns the rows in a range that may match a filter, as they were before the batch.
// They are incomplete if visited has reached the limit of the range.
func (b *batch) searchRetained(name string, in Range) (rows []Row, visited int, err error) {
	from, err := b.retainedRows()
	if err != nil {
		return nil, 0, err
	}
	terms := filterTerms(name)
	if len(terms) == 0 || !b.revised() || !b.decisions.indexed || b.Retained > maxIndexed {
		rows, err = scan(from, in)
		return rows, len(rows), err
	}
	if err := b.fitIndex(b.rows); err != nil {
		return nil, 0, err
	}
	c := b.byLevel.search(terms, in, in.Limit)
	if c.visited < in.Limit {
		rows, err = c.read(from)
	}
	return rows, c.visited, err
}

// RetainedQuestion asks for the retained messages that match a filter, after a RetainedPage.Next.
type RetainedQuestion struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	Filter string `cbor:"2,keyasint"` // empty: all topics, also those that begin with $
	After  []byte `cbor:"3,keyasint,omitempty"`
	Limit  int    `cbor:"4,keyasint,omitempty"` // of the topics that the page reads; 0: pageRows
}

// RetainedPage answers a RetainedQuestion. It may be empty although more follow.
type RetainedPage struct {
	Messages []Encoded `cbor:"1,keyasint,omitempty"`
	Next     []byte    `cbor:"2,keyasint,omitempty"` // nil: this is the last page
	At       uint64    `cbor:"3,keyasint,omitempty"` // the page takes all messages up to this one into account
}

// pageRows bounds the rows that a page looks at.
const pageRows = 1000

// RetainedPage is RetainedPageOf without corrections of the time.
func (l *State) RetainedPage(rows Rows, q *RetainedQuestion, now time.Time) (RetainedPage, error) {
	return RetainedPageOf(l, rows, q, now, nil)
}

// RetainedPageOf answers a question. A message that is replaced during the call may be gone. Its
// successor is later than the page's At, so a subscriber gets that one live.
func RetainedPageOf(l *State, rows Rows, q *RetainedQuestion, now time.Time, corrections walltime.Corrections) (page RetainedPage, err error) {
	in := retainedRange(q.Tenant, cmp.Or(q.Filter, "#"), min(cmp.Or(q.Limit, pageRows), pageRows))
	if bytes.Compare(q.After, in.From) >= 0 {
		in.From = successor(q.After)
	}
	var total int64
	var indexed *candidates
	terms := filterTerms(q.Filter)
	err = l.readPart(retainedTopics, func(t *totals) {
		page.At, total = t.Last, t.Retained
		if len(terms) > 0 && l.byLevel.postings != nil {
			indexed = new(l.byLevel.search(terms, in, pageRows))
		}
	})
	if err != nil || total == 0 {
		return page, err
	}
	var found []Row
	if indexed != nil {
		page.Next = indexed.next
		found, err = indexed.read(rows)
	} else {
		found, err = scan(rows, in)
	}
	if err != nil {
		return page, err
	}
	var wanted []uint64
	size := 0
	for i, row := range found {
		var r retained
		if err := decode(row.Value, &r); err != nil {
			return page, err
		}
		if (q.Filter == "" || filter.Match(q.Filter, r.Topic)) && !r.expired(now.UnixMilli(), corrections) {
			wanted, size = append(wanted, r.At), size+r.Size
		}
		if size >= replyBytes || i == in.Limit-1 {
			page.Next = row.Key
			break
		}
	}
	page.Messages, err = readMessages(rows, wanted)
	return page, err
}

// ExpiredRetained looks at a page of all retained messages after a key, which is nil at first. It
// returns the keys for a Sweep. next is nil after the last page.
func ExpiredRetained(rows Rows, after []byte, now time.Time, corrections walltime.Corrections) (keys [][]byte, next []byte, err error) {
	next, err = eachRetained(rows, after, func(k []byte, r *retained) {
		if r.expired(now.UnixMilli(), corrections) {
			keys = append(keys, k)
		}
	})
	return keys, next, err
}

// eachRetained visits a page of all retained messages after a key. next is nil after the last page.
func eachRetained(rows Rows, after []byte, visit func([]byte, *retained)) (next []byte, err error) {
	in := Range{[]byte{rowRetained}, []byte{rowRetained + 1}, pageRows}
	if after != nil {
		in.From = successor(after)
	}
	found, err := scan(rows, in)
	for _, row := range found {
		var r retained
		if err := decode(row.Value, &r); err != nil {
			return nil, err
		}
		visit(row.Key, &r)
	}
	if len(found) == pageRows {
		next = found[pageRows-1].Key
	}
	return next, err
}
