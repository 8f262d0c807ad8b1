package lane

import "imroute/mesh/wire"

// chunk holds whole records. Bytes below used never change, so the writer may read them while Send
// appends.
type chunk struct {
	next  *chunk
	buf   *wire.Buffer
	used  int
	first uint64 // sequence number of the first record
	count uint64
	busy  bool // the writer reads from the chunk, so the chunk must not be reused
}

func (c *chunk) last() uint64 { return c.first + c.count - 1 }

// sendLog holds the unacknowledged records of one direction, in order. Session.mu guards all
// fields. The bytes of records may be read without the lock: see chunk.
type sendLog struct {
	chunkBytes int

	head, tail *chunk
	free       *chunk // a spare one
	bytes      int    // used bytes of all chunks
	last       uint64 // sequence number of the newest record
	acked      uint64 // the peer took every record up to this number
	sentEver   uint64 // highest number that was written to the current peer session, over any stream

	// Position of the current stream. The writer has every record up to sent. If at is nil, the
	// next chunk is head.
	at   *chunk
	off  int
	sent uint64
}

// room returns space for a record of at most size bytes. commit then adds the record to the log.
func (l *sendLog) room(size int) []byte {
	c := l.tail
	if c == nil || len(c.buf.B)-c.used < size {
		if c = l.free; c == nil {
			c = new(chunk)
		}
		l.free = nil
		*c = chunk{buf: wire.GetBuffer(max(size, l.chunkBytes)), first: l.last + 1}
		if l.tail == nil {
			l.head = c
		} else {
			l.tail.next = c
		}
		l.tail = c
	}
	return c.buf.B[c.used : c.used : c.used+size]
}

func (l *sendLog) commit(n int) uint64 {
	l.tail.used += n
	l.tail.count++
	l.bytes += n
	l.last++
	return l.last
}

// pending reports whether records wait for the writer.
func (l *sendLog) pending() bool { return l.sent < l.last }

// take returns the next unsent bytes, all from one chunk. The caller marks the chunk busy to read
// the bytes without the lock.
func (l *sendLog) take() (*chunk, []byte) {
	if l.at == nil {
		l.at, l.off = l.head, 0
	}
	for l.off == l.at.used {
		l.at, l.off = l.at.next, 0
	}
	c := l.at
	b := c.buf.B[l.off:c.used]
	l.off = c.used
	l.sent = c.last()
	l.sentEver = max(l.sentEver, l.sent)
	return c, b
}

// restart sets the position behind seq, for a new stream.
func (l *sendLog) restart(seq uint64) {
	seq = max(seq, l.acked)
	l.sent, l.at, l.off = seq, nil, 0
	for c := l.head; c != nil; c = c.next {
		if c.last() < seq {
			continue
		}
		l.at, l.off = c, skipRecords(c, seq+1-min(c.first, seq+1))
		return
	}
}

func skipRecords(c *chunk, n uint64) (off int) {
	for range n {
		_, body := readHead(c.buf.B[off:])
		off += headBytes + body
	}
	return off
}

// find returns a record that is not acknowledged yet, or kind 0.
func (l *sendLog) find(seq uint64) (kind byte, body []byte) {
	for c := l.head; c != nil; c = c.next {
		if c.count == 0 || seq > c.last() {
			continue
		}
		if seq < c.first {
			return 0, nil
		}
		off := skipRecords(c, seq-c.first)
		kind, n := readHead(c.buf.B[off:])
		return kind, c.buf.B[off+headBytes : off+headBytes+n]
	}
	return 0, nil
}

// ack records that the peer took every record up to seq. seq is at most sent.
func (l *sendLog) ack(seq uint64) {
	l.acked = max(l.acked, seq)
	l.trim()
}

// trim releases acknowledged chunks. A lane without unacknowledged records holds no chunk.
func (l *sendLog) trim() {
	for c := l.head; c != nil && !c.busy && c.last() <= l.acked; c = l.head {
		if l.at == c {
			l.at, l.off = nil, 0
		}
		l.sent = max(l.sent, c.last())
		l.head = c.next
		if l.head == nil {
			l.tail = nil
		}
		l.bytes -= c.used
		l.recycle(c)
	}
}

func (l *sendLog) recycle(c *chunk) {
	c.buf.Release()
	*c = chunk{}
	l.free = c
}

// detach empties the log and returns the unacknowledged chunks. The numbering continues.
func (l *sendLog) detach() *chunk {
	c := l.head
	l.head, l.tail, l.at, l.off, l.bytes = nil, nil, nil, 0, 0
	l.acked, l.sent, l.sentEver = l.last, l.last, l.last
	return c
}

// each calls f for every record of a detached list with a number above after.
func each(c *chunk, after uint64, f func(seq uint64, kind byte, body []byte)) {
	for ; c != nil; c = c.next {
		off := 0
		for i := range c.count {
			kind, body := readHead(c.buf.B[off:])
			if seq := c.first + i; seq > after {
				f(seq, kind, c.buf.B[off+headBytes:off+headBytes+body])
			}
			off += headBytes + body
		}
	}
}

// release frees the memory of a detached list.
func release(c *chunk) {
	for ; c != nil; c = c.next {
		c.buf.Release()
	}
}
