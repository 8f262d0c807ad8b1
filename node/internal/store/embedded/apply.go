package embedded

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"imroute/node/internal/store"
)

// batch is what one entry of the log changes.
type batch struct {
	*store.Txn[hash]
	ops []store.Op
	s   *State
	b   *pebble.Batch
	progress
	tally tally

	deletes bool   // it deletes a row
	garbage uint64 // about the bytes of the attributes that it deletes or replaces

	rows    [][2][]byte // keys and values of new rows, see finish
	repeats repeats
	check   bool
	renewed uint16             // the generation from the next entry on
	begins  bool               // a timeline begins after this entry
	lost    bool               // the cluster was recovered, so it may have lost messages
	gone    map[store.At]bool  // earlier messages that lose their payload; true: they are deleted
	renamed []store.At         // changes whose author is Nobody now
	deleted map[hash]store.Seq // see recordDeletion

	unreadable error  // see readAttribute
	scratch    []byte // see scratchKey

	memberChanges []memberChange // see rosterCache

	relinked []*store.Change // see trimChain
	indexes  bool            // the batch has an op of kind Index
	lists    []hash          // the users whose rowList it writes
}

// Only batches with an index refuse rows, and this one has none.

func (b *batch) set(k, v []byte) {
	if rowFormats[k[0]] == 0 {
		panic(fmt.Sprintf("rowFormats lacks the row %q, so the next start would refuse the state", k[0]))
	}
	b.format = max(b.format, rowFormats[k[0]])
	_ = b.b.Set(k, v, nil)
	b.s.cached.written(k, v)
}

func (b *batch) delete(k []byte) {
	b.deletes = true
	_ = b.b.Delete(k, nil)
	b.s.cached.written(k, nil)
}

// load reads the rows that the ops concern.
func (b *batch) load() error {
	s := b.s
	b.repeats.b = b
	return errors.Join(
		b.loadUsage(),
		b.loadAttributes(),
		fill(b.Tops, s.top),
		fill(b.Senders, s.latest),
		fill(b.Members, func(k [2]hash) (*store.Membership, error) { return memberOf(b.cachedRow(key(rowMembership, k[:]))) }),
		fill(b.Named, b.named()),
		fill(b.Sent, b.repeats.find),
	)
}

// named returns the reader for Txn.Named. A small frame can name 100 large messages. So a message
// is read only if it was recalled or withheld, if its author recalls or revises it now, or if it is being
// stopped. Any other is an empty Change.
func (b *batch) named() func(store.Place[hash]) (*store.Change, error) {
	type recall struct {
		store.Place[hash]
		by [4]byte
	}
	recalls := map[recall]bool{}
	stops, changed := map[store.Place[hash]]bool{}, map[store.Place[hash]]bool{}
	for i := range b.ops {
		o := &b.ops[i]
		if o.Kind != store.Stop && !store.ReadsMessage(o.Kind) {
			continue
		}
		p := store.Place[hash]{Conversation: conversationOf(o), Seq: o.Seq}
		if changed[p] = true; o.Kind == store.Stop {
			stops[p] = true
		} else {
			by := hashOfUser(o.Tenant, store.UserOf(o.From))
			recalls[recall{p, [4]byte(by[:])}] = true
		}
	}
	return func(p store.Place[hash]) (*store.Change, error) {
		if !changed[p] && b.s.isRecentAndPlain(p) {
			return &store.Change{}, nil
		}
		at, v, err := b.s.indexed(p.Conversation, p.Seq)
		switch {
		case at <= b.s.first:
			return nil, err
		case stops[p]:
		case len(v) <= indexBytes+1 && !bytes.Equal(v[1:indexBytes], nobody) && !recalls[recall{p, [4]byte(v[1:])}]:
			return &store.Change{}, nil
		}
		c, err := b.s.change(at)
		if c != nil {
			c.Payload = nil // a batch may recall a thousand large messages
		}
		return c, err
	}
}

// isRecentAndPlain reports whether the tail has a message that is neither recalled nor withheld. That spares most jobs
// and reactions a search of the index. The members of the group have different tails, so it must not change a result.
func (s *State) isRecentAndPlain(p store.Place[hash]) bool {
	at, _ := s.positions.Get(p)
	c, _ := s.recentChange(at)
	return c.Kind == store.Send && !c.Gone && !c.Withheld && c.From != store.Nobody
}

func fill[K comparable, V any](rows map[K]V, read func(K) (V, error)) error {
	for k := range rows {
		v, err := read(k)
		if err != nil {
			return err
		}
		rows[k] = v
	}
	return nil
}

func (b *batch) apply(i int) (store.Answer, error) {
	o := &b.ops[i]
	a := b.repeats.correct(o, b.Apply(i))
	if o.Kind == store.Check { // see Group.Checksum
		a.Seq = store.Seq(b.index)
	}
	return a, store.Maintain(b, o)
}

func (b *batch) list(at store.Place[hash], c store.At, v []byte) {
	b.rows = append(b.rows, [2][]byte{key(rowIndex, []hash{at.Conversation}, uint64(at.Seq), uint64(c)), v})
}

// indexValue is the kind of a change, who made it, and the size of its payload. So unread messages
// and the size of a conversation are counted without reading messages. A recalled message was made
// by nobody.
func indexValue(k store.Kind, who hash, size int) []byte {
	return binary.BigEndian.AppendUint32(append([]byte{byte(k)}, who[:4]...), uint32(size))
}

// nobody takes the place of the author and the size.
var nobody = make([]byte, 8)

func (s *State) latest(sender uint64) (store.Latest, error) {
	if l, ok := s.senders.Get(sender); ok {
		return l, nil
	}
	b, err := s.get(key(rowSender, nil, sender)) // no row counts as zeros
	return store.Latest{ID: number(b, 1), At: store.At(number(b, 0))}, err
}

// forget deletes the messages of a conversation up to seq. The index keeps its last row, so that
// numbers go on, but no longer as a message.
func (b *batch) forget(conv hash, seq store.Seq) (err error) {
	var last []byte
	for k, v := range b.s.rows(key(rowIndex, []hash{conv}), key(rowIndex, []hash{conv}, uint64(seq), math.MaxUint64), false, &err) {
		if last != nil {
			b.delete(last)
		}
		last = bytes.Clone(k)
		b.deleteIndexed(conv, k, v)
	}
	if last != nil {
		b.set(last, indexValue(0, hashOfUser("", ""), 0))
	}
	return err
}

// deleteIndexed deletes the change of a row in the index.
func (b *batch) deleteIndexed(conv hash, k, v []byte) {
	if at := store.At(number(k, 0)); at > b.first {
		b.gone[at] = true
		b.recordDeleted(conv, at, v)
		b.delete(key(rowChange, nil, uint64(at)))
	}
}

// finish writes the new rows in the order of their keys. Pebble then finds the place of each from
// that of the one before.
func (b *batch) finish() error {
	var row []byte // Pebble copies it
	b.rows = make([][2][]byte, 0, len(b.Fresh)+len(b.Senders)+len(b.Members))
	for i := range b.Fresh {
		if c := &b.Fresh[i]; store.HasRow(c) {
			row = store.AppendRow(row[:0], c)
			b.set(key(rowChange, nil, uint64(c.At)), row)
			if c.Kind == store.Send {
				b.s.positions.Put(b.Places[i], c.At)
			}
		}
	}
	if err := errors.Join(store.WriteChanges(b, b.Fresh), b.writeAttributes()); err != nil {
		return err
	}
	for _, c := range b.Recalled {
		if !b.gone[c.At] {
			b.gone[c.At] = false
			b.set(key(rowChange, nil, uint64(c.At)), store.AppendRow(nil, c))
			b.list(store.Place[hash]{Conversation: conversationOf(&c.Op), Seq: c.Seq}, c.At, withRecipient(append([]byte{byte(store.Send)}, nobody...), c))
		}
	}
	if err := b.rewrite(); err != nil {
		return err
	}
	for sender, l := range b.Senders {
		if l.At > b.s.last {
			b.rows = append(b.rows, [2][]byte{key(rowSender, nil, sender), b.senderValue(l)})
			b.s.senders.Put(sender, l)
		}
	}
	for k, m := range b.Members {
		if m != nil && m.Dirty {
			b.rows = append(b.rows, [2][]byte{key(rowMembership, k[:]), encodeMembership(m)})
		}
	}
	slices.SortStableFunc(b.rows, func(x, y [2][]byte) int { return bytes.Compare(x[0], y[0]) })
	for _, row := range b.rows {
		b.set(row[0], row[1])
	}
	if err := errors.Join(b.writeUsage(), b.writeIndexes()); err != nil {
		return err
	}
	b.last, b.generation = b.Last, max(b.generation, b.renewed)
	if b.begins {
		b.begin(b.timeline.Next(b.last, 0, b.generation, b.Time, b.lost))
	}
	return b.commit()
}

// commit writes the progress with everything else.
func (b *batch) commit() error {
	p := &b.progress
	b.set([]byte{rowProgress}, binary.BigEndian.AppendUint64(
		numbers(p.index, uint64(p.last), uint64(p.first), uint64(p.pushed)), uint64(p.renewal)<<16|uint64(p.generation)))
	b.set([]byte{rowFormat}, appendVersions([]byte{p.format}, p.versions))
	return b.b.Commit(pebble.NoSync)
}
