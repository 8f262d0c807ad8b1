package mqttstate

import (
	"cmp"
	"encoding/binary"
	"slices"

	"imroute/node/internal/base/walltime"
)

// entry is one place of a queue. sameEntry must compare each field.
type entry struct {
	At      uint64   `cbor:"1,keyasint"` // of the message
	Size    int      `cbor:"2,keyasint,omitempty"`
	QoS     uint8    `cbor:"3,keyasint"`
	Retain  bool     `cbor:"4,keyasint,omitempty"`
	IDs     []uint32 `cbor:"5,keyasint,omitempty"`
	Expires int64    `cbor:"6,keyasint,omitempty"`
	Kept    bool     `cbor:"7,keyasint,omitempty"` // the message is in a conversation
	Topic   string   `cbor:"8,keyasint,omitempty"` // of a direct message
	Share   string   `cbor:"9,keyasint,omitempty"` // the row of the share for which the session has it
	// Group is the topic of a share's message, if that was a private group. Only its members get the entry.
	Group    string `cbor:"10,keyasint,omitempty"`
	Declines uint8  `cbor:"11,keyasint,omitempty"` // how many members have declined it
}

func sameEntry(x, y entry) bool {
	sameMessage := x.At == y.At && x.Size == y.Size && x.Expires == y.Expires && x.Kept == y.Kept && x.Topic == y.Topic
	sameMatch := x.QoS == y.QoS && x.Retain == y.Retain && slices.Equal(x.IDs, y.IDs)
	return sameMessage && sameMatch && x.Share == y.Share && x.Group == y.Group && x.Declines == y.Declines
}

func (e *entry) cost() int64 { return int64(RowBytes + e.Size) }

// Step is how far the delivery of a place has come.
type Step uint8

const (
	Waiting  Step = 0 // for the client's first answer
	Received Step = 1 // QoS 2: for the client's PUBCOMP
	Done     Step = 2
)

// chunkEntries bounds the entries of a row. A batch adds few rows to a queue, however many messages
// it brings.
const chunkEntries = 64

// hasCapacity reports whether a queue takes a message. An empty one takes any.
func (s *session) hasCapacity(size int) bool {
	return s.Bytes == 0 || s.Bytes+int64(RowBytes+size) <= s.Limit
}

// reach returns the last place that a connection may have got.
func (s *session) reach() uint64 { return min(s.Tail-uint64(len(s.fresh)), s.Mark+Window) }

// enqueue adds an entry, or returns false. A full queue drops it, because one absent client must not
// stop all publishers.
func (b *batch) enqueue(s *session, e entry) bool {
	if s.hasCapacity(e.Size) {
		b.push(s, e)
		return true
	}
	b.touch(s)
	s.countDrop()
	b.Dropped++
	return false
}

func (s *session) countDrop() {
	s.Losing = true
	s.Dropped++
}

func (s *session) halfEmpty() bool { return s.Bytes <= s.Limit/2 }

// push adds an entry, whether or not the queue has space.
func (b *batch) push(s *session, e entry) {
	b.touch(s)
	b.recordMove(s.Tenant, &e)
	s.fresh = append(s.fresh, e)
	s.countEntry(&e)
	if !e.Kept {
		b.hold(s.Tenant, e.At, e.Size, 1)
	}
}

func (s *session) countEntry(e *entry) {
	s.Tail++
	s.Bytes += e.cost()
	if e.Expires != 0 {
		s.Soonest = min(cmp.Or(s.Soonest, never), e.Expires)
	}
}

func (b *batch) ack(s *session, c *Ack) {
	b.touch(s)
	b.decline(s, c.Declined)
	for _, place := range c.Received {
		s.step(place, Received)
	}
	for _, place := range c.Done {
		s.step(place, Done)
	}
	n := 0
	for n < len(s.Steps) && s.Steps[n] == Done {
		n++
	}
	s.advance(s.Mark + uint64(n))
}

// step records the progress of a place. A repeated or late one changes nothing.
func (s *session) step(place uint64, step Step) {
	if place <= s.Mark || place > s.reach() {
		return
	}
	i := int(place - s.Mark - 1)
	if missing := i + 1 - len(s.Steps); missing > 0 {
		s.Steps = append(s.Steps, make([]Step, missing)...)
	}
	s.Steps[i] = max(s.Steps[i], step)
}

// advance moves the mark. finish frees the places that it has passed.
func (s *session) advance(mark uint64) {
	s.Steps = s.Steps[min(mark-s.Mark, uint64(len(s.Steps))):]
	s.Mark = mark
	if len(s.Steps) == 0 {
		s.Steps = nil
	}
	if s.Mark == s.Tail {
		s.Soonest = 0
	}
}

// span is a part of a queue: the places after one, up to another.
type span struct{ queue, after, upto uint64 }

// rows returns a range with all chunks of the span. The last of them may end after it.
func (p span) rows() Range {
	return Range{key(rowChunk, p.queue, p.after+1), key(rowChunk, p.queue, p.upto+chunkEntries), int(p.upto - p.after)}
}

func lastPlace(chunk Row) uint64 { return binary.BigEndian.Uint64(chunk.Key[numberedKey:]) }

// entries decodes the span's part of its chunks. It returns fewer if some are missing.
func (p span) entries(chunks []Row) (all []entry, err error) {
	next := p.after + 1
	for _, row := range chunks {
		var chunk []entry
		if err := decode(row.Value, &chunk); err != nil {
			return nil, err
		}
		first := lastPlace(row) + 1 - uint64(len(chunk))
		if next > p.upto || first > next {
			break
		}
		chunk = chunk[next-first : min(lastPlace(row), p.upto)-first+1]
		all = append(all, chunk...)
		next += uint64(len(chunk))
	}
	return all, nil
}

// deadline returns when the message at a position really expires. That of a conversation tells no time.
func deadline(corrections walltime.Corrections, at uint64, kept bool, expires int64) int64 {
	if kept {
		return corrections.Deadline(walltime.UnknownStart, expires)
	}
	return corrections.Deadline(int64(at/1000), expires)
}

func (b *batch) deadline(e *entry) int64 { return deadline(b.corrections, e.At, e.Kept, e.Expires) }

// expiredAtOnce bounds the entries that one Expire looks at.
const expiredAtOnce = 1024

// dropExpired takes the expired messages from the front of an absent session's queue. One that the
// client may have seen stays, because its packet id is in use.
func (b *batch) dropExpired(s *session) {
	b.touch(s)
	s.Soonest = 0
	front := span{s.number, s.Mark, min(s.Tail-uint64(len(s.fresh)), s.Mark+expiredAtOnce)}
	if s.Sent > s.Mark {
		return
	}
	chunks, err := scan(b.rows, front.rows())
	var entries []entry
	if err == nil {
		entries, err = front.entries(chunks)
	}
	if err != nil {
		b.err = err
		return
	}
	n := slices.IndexFunc(entries, func(e entry) bool { return e.Expires == 0 || b.deadline(&e) > b.now })
	if n < 0 {
		n, s.Soonest = len(entries), 1 // more may follow, so look again at once
	} else {
		s.Soonest = b.deadline(&entries[n])
	}
	s.advance(s.Mark + uint64(n))
}

// finishQueues frees the places that marks have passed, and writes the new ones.
func (b *batch) finishQueues() error {
	var moved []*session
	var passed []span
	for _, s := range b.touched {
		b.writeFresh(s)
		switch {
		case s.over:
			b.keepEnded(s)
		case s.freed < s.Mark:
			moved, passed = append(moved, s), append(passed, span{s.number, s.freed, s.Mark})
		}
	}
	return b.free(passed, func(i int, _ uint64, e *entry) {
		s := moved[i]
		s.Bytes -= e.cost()
		s.Losing = s.Losing && !s.halfEmpty()
		b.letGo(s.Tenant, e)
	})
}

func (b *batch) writeFresh(s *session) {
	last := s.Tail - uint64(len(s.fresh))
	for chunk := range slices.Chunk(s.fresh, chunkEntries) {
		last += uint64(len(chunk))
		b.writes[string(key(rowChunk, s.number, last))] = b.chunk.encode(chunk)
	}
}

// lastChunk spares the encoding of a chunk that is equal to the one before, as most of a broadcast are.
type lastChunk struct {
	entries []entry
	encoded []byte
}

func (c *lastChunk) encode(entries []entry) []byte {
	if !slices.EqualFunc(c.entries, entries, sameEntry) {
		c.entries, c.encoded = entries, encode(entries)
	}
	return c.encoded
}

// letGo takes back the reference of an entry.
func (b *batch) letGo(tenant string, e *entry) {
	if !e.Kept {
		b.hold(tenant, e.At, e.Size, -1)
	}
}

// free deletes the chunks that end within spans. It calls each for every entry, with the index of its
// span and its place.
func (b *batch) free(spans []span, each func(int, uint64, *entry)) error {
	if len(spans) == 0 {
		return nil
	}
	ranges := make([]Range, len(spans))
	for i, p := range spans {
		ranges[i] = p.rows()
	}
	chunks, err := b.rows.Scan(ranges)
	if err != nil {
		return err
	}
	for i, p := range spans {
		entries, err := p.entries(chunks[i])
		if err != nil || uint64(len(entries)) != p.upto-p.after {
			return cmp.Or(err, ErrDamaged)
		}
		for n := range entries {
			each(i, p.after+1+uint64(n), &entries[n])
		}
		for _, row := range chunks[i] {
			if lastPlace(row) <= p.upto {
				b.delete(row.Key)
			}
		}
	}
	return nil
}
