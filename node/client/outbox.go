package client

import (
	"encoding/binary"
	"sync"

	"imroute/mesh/wire"
)

// chunkBytes bounds one write, unless a single frame is longer.
const chunkBytes = 64 << 10

// chunk holds whole frames in their TCP form.
type chunk struct {
	b       []byte
	frames  int
	receipt int // the length of the last frame if that is a receipt; otherwise 0
}

var chunks = sync.Pool{New: func() any { return &chunk{b: make([]byte, 0, chunkBytes)} }}

func freeChunk(ch *chunk) {
	if cap(ch.b) <= 2*chunkBytes { // a chunk that grew for a long payload is not reused
		*ch = chunk{b: ch.b[:0]}
		chunks.Put(ch)
	}
}

// outbox holds the frames that a session has to write. Guarded by Client.mu.
type outbox struct {
	chunks []*chunk
	bytes  int // with the chunk that is being written
}

func (o *outbox) append(f *wire.Frame) {
	last := o.room(wire.FrameSize(f))
	before := len(last.b)
	last.b = wire.AppendFrame(last.b, f)
	last.frames++
	last.receipt = 0
	o.bytes += len(last.b) - before
}

// appendReceipt replaces a receipt at the end of the outbox, because the new one covers that.
func (o *outbox) appendReceipt(id wire.MessageID) {
	if n := len(o.chunks); n > 0 && o.chunks[n-1].receipt > 0 {
		last := o.chunks[n-1]
		last.b = last.b[:len(last.b)-last.receipt]
		last.frames--
		o.bytes -= last.receipt
		last.receipt = 0
	}
	before := o.bytes
	o.append(&wire.Frame{Type: wire.TypeAck, Instance: id.Instance, ID: id.Counter})
	o.chunks[len(o.chunks)-1].receipt = o.bytes - before
}

// room returns a chunk with room for a frame of that size.
func (o *outbox) room(size int) *chunk {
	if n := len(o.chunks); n > 0 && len(o.chunks[n-1].b)+size <= chunkBytes {
		return o.chunks[n-1]
	}
	ch := chunks.Get().(*chunk)
	o.chunks = append(o.chunks, ch)
	return ch
}

// take removes and returns the oldest chunk, or nil. The writer subtracts its bytes.
func (o *outbox) take() *chunk {
	if len(o.chunks) == 0 {
		return nil
	}
	ch := o.chunks[0]
	n := copy(o.chunks, o.chunks[1:])
	o.chunks[n] = nil
	o.chunks = o.chunks[:n]
	return ch
}

// drain removes and returns all chunks.
func (o *outbox) drain() []*chunk {
	all := o.chunks
	o.chunks = nil
	for _, ch := range all {
		o.bytes -= len(ch.b)
	}
	return all
}

// eachFrame calls do with the body of every frame in b that ends after offset n. Those are the
// frames that a write of n bytes did not complete.
func eachFrame(b []byte, n int, do func(body []byte) error) error {
	for end := 0; end < len(b); {
		body := b[end+wire.LengthBytes:]
		body = body[:binary.BigEndian.Uint32(b[end:])]
		end += wire.LengthBytes + len(body)
		if end > n {
			if err := do(body); err != nil {
				return err
			}
		}
	}
	return nil
}
