package gateway

import (
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/telemetry/trace"
	"imroute/node/internal/transport"
)

// itemCost is the memory that a queued frame counts for, in addition to its bytes. So the number
// of small frames is limited too.
const itemCost = 48

// item is one frame in a chunk.
type item struct {
	end       int                  // an encoded frame ends at chunk.buf[end]
	size      int                  // the bytes that shared will take
	p         *awaited             // nil for control frames and messages without ack
	expires   time.Duration        // on the clock of Gateway.now; 0: never
	shared    *wire.Shared         // not encoded yet
	trace     *trace.Step          // nil: the message is not traced
	multicast *ownership.Multicast // nil: no replay concerns it
	place     int32                // of a slot's frame among those of its batch, once it is there
	common    bool                 // other slots may have the same bytes: see merge.go
	replayed  bool                 // it counts in replayer.backlog
}

// awaited is an accepted message whose sender waits for the outcome. Guarded by Session.mu.
type awaited struct {
	id        wire.MessageID
	first     waiter
	more      []waiter // repeats of the same message
	peer      *peer    // where dedupe keeps the result; may be nil
	next      *awaited // in outcomes.unconfirmed
	expires   time.Duration
	confirm   transport.Confirm
	toService bool
	taken     bool // the writer has taken the message: bytes may have left
	returned  bool // the holder has not begun the message, and never will: see onRefusal
	listed    bool // the former session or its list has it too, so the sender's result counts the client there
	done      bool // the receipts are given
	trace     *trace.Step
}

type waiter struct {
	to  ownership.Receipt
	ref uint64
}

// receipt is an outcome that is reported once no lock is held.
type receipt struct {
	waiter
	code wire.Code
	by   wire.ClientID
}

func sendReceipts(due []receipt) {
	for _, n := range due {
		n.to.Receipt(n.by, n.ref, n.code)
	}
}

// Sizes of chunks in bytes: the first one of a queue, and the largest one that several frames
// share. One write takes one chunk.
const (
	smallChunk = 4 << 10
	largeChunk = transport.LargestCopy
)

// chunk is a run of frames that is written at once.
type chunk struct {
	loan    *wire.Buffer // the memory of buf, unless a frame was larger than estimated
	buf     []byte
	tail    []byte // the rest of the last frame, which other sessions share
	items   []item
	expires time.Duration // of the item that expires first; 0: none does
	lazy    int           // size of shared frames, which are not in buf yet; 0: none
	answers int           // number of items at the front that come from the queue of answers
	urgent  bool          // see urgentChunk
	alone   [1]*chunk     // the array of a queue that has only this chunk; a second one moves the queue out
}

func (c *chunk) cost() int { return len(c.buf) + len(c.tail) + c.lazy + itemCost*len(c.items) }

// Len, End and Tail implement transport.Frames.
func (c *chunk) Len() int      { return len(c.items) }
func (c *chunk) End(i int) int { return c.items[i].end }
func (c *chunk) Tail() []byte  { return c.tail }

func (c *chunk) add(it item) {
	c.items = append(c.items, it)
	if it.expires != 0 && (c.expires == 0 || it.expires < c.expires) {
		c.expires = it.expires
	}
}

// firstShared returns the first frame if that is not encoded yet, or nil.
func (c *chunk) firstShared() *wire.Shared {
	if c.lazy == 0 {
		return nil
	}
	return c.items[0].shared
}

// encode gives shared frames their bytes, right before the chunk is written.
func (c *chunk) encode(by conn, epoch wire.Epoch) {
	if c.lazy == 0 {
		return
	}
	if c.lazy > largeChunk && len(c.items) == 1 { // several frames are that large only after replaceLocked
		it := &c.items[0]
		c.buf, c.tail = by.SplitShared(it.shared, epoch)
		it.shared, it.end, c.lazy = nil, len(c.buf), 0
		return
	}
	c.loan = wire.GetBuffer(c.lazy)
	c.buf = c.loan.B[:0]
	for i := range c.items {
		it := &c.items[i]
		c.buf = by.AppendShared(c.buf, it.shared, epoch)
		it.shared, it.end = nil, len(c.buf)
	}
	c.lazy = 0
}

// removeExpired takes expired items out of c and calls gone for each that somebody waits for. It
// returns how many items it took out.
func (c *chunk) removeExpired(now time.Duration, gone func(*awaited)) int {
	if c.expires == 0 || now < c.expires {
		return 0
	}
	all, start, kept := c.items, 0, 0
	c.items, c.expires = c.items[:0], 0
	for _, it := range all {
		frame := c.buf[start:it.end] // empty while shared
		start = it.end
		if it.expires != 0 && it.expires <= now {
			if it.p != nil {
				gone(it.p)
			}
			if it.shared != nil {
				c.lazy -= it.size
			}
			continue
		}
		if it.shared == nil {
			kept += copy(c.buf[kept:], frame)
			it.end = kept
		}
		c.add(it)
	}
	clear(all[len(c.items):])
	c.buf = c.buf[:kept]
	return len(all) - len(c.items)
}

// spare holds chunks for reuse, with the arrays of their items.
var spare = sync.Pool{New: func() any { return new(chunk) }}

// release frees a chunk's memory. The chunk must not be used any more.
func (c *chunk) release() {
	c.loan.Release()
	clear(c.items)
	*c = chunk{items: c.items[:0]}
	spare.Put(c)
}

// queue is a list of chunks in the order of writing. cost includes chunks that are being written,
// until the session subtracts them. Guarded by Session.mu.
type queue struct {
	chunks []*chunk
	cost   int
}

func (q *queue) empty() bool { return len(q.chunks) == 0 }

// room returns a last chunk with at least n free bytes. Chunks grow with the queue, so that a
// session with few messages needs little memory.
func (q *queue) room(n int) *chunk {
	size := smallChunk
	if k := len(q.chunks); k > 0 {
		last := q.chunks[k-1]
		if last.lazy == 0 && !last.urgent && cap(last.buf)-len(last.buf) >= n {
			return last
		}
		size = max(size, min(4*cap(last.buf), largeChunk))
	}
	c := newChunk(max(n, size))
	q.push(c)
	return c
}

// newChunk returns an empty chunk with at least n free bytes.
func newChunk(n int) *chunk {
	c := spare.Get().(*chunk)
	c.loan = wire.GetBuffer(n)
	c.buf = c.loan.B[:0]
	return c
}

// push appends a chunk. That needs no allocation if the queue is empty.
func (q *queue) push(c *chunk) {
	if q.empty() {
		q.chunks = c.alone[:0]
	}
	q.chunks = append(q.chunks, c)
}

// add encodes f at the end of the queue.
func (q *queue) add(by transport.Codec, f *wire.Frame) error {
	return q.addTo(q.room(by.Size(f)), by, f)
}

// addTo encodes f into c, which is the queue's last chunk.
func (q *queue) addTo(c *chunk, by transport.Codec, f *wire.Frame) error {
	b, err := by.Append(c.buf, f)
	if err == nil {
		q.added(c, b, item{})
	}
	return err
}

// added notes a frame that was just encoded. buf is c.buf with that frame at its end.
func (q *queue) added(c *chunk, buf []byte, it item) {
	q.cost += len(buf) - len(c.buf) + itemCost
	c.buf, it.end = buf, len(buf)
	c.add(it)
}

// addShared queues an item with a shared frame. The frame counts in full, because each of its
// sessions keeps it in memory.
func (q *queue) addShared(it item) {
	k := len(q.chunks)
	if k == 0 || q.chunks[k-1].lazy == 0 || q.chunks[k-1].lazy+it.size > largeChunk {
		q.push(spare.Get().(*chunk))
		k++
	}
	c := q.chunks[k-1]
	c.add(it)
	c.lazy += it.size
	q.cost += it.size + itemCost
}

// take removes and returns the first chunk, or nil. The chunk still counts.
func (q *queue) take() *chunk {
	if len(q.chunks) == 0 {
		return nil
	}
	c := q.chunks[0]
	q.chunks[0] = nil
	if q.chunks = q.chunks[1:]; len(q.chunks) == 0 {
		q.chunks = nil // an idle session keeps no array
	}
	return c
}

// loan is how many bytes a session borrows at a time, so that not every message touches the shared
// counter.
const loan = 64 << 10
