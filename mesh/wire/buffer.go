package wire

import (
	"cmp"
	"io"
	"math/bits"
	"sync"
	"sync/atomic"
)

// Pooled buffers have sizes in powers of two, so readers, writers and lanes share one pool.
const (
	minBufferBits = 10
	maxBufferBits = 21
)

// Buffer is memory from GetBuffer. The holder may slice B.
type Buffer struct {
	B     []byte
	class int // -1: too large for the pool
}

var bufferPools [maxBufferBits - minBufferBits + 1]sync.Pool

// Room is a capacity that bounds memory that many readers share. Several goroutines may use it.
type Room struct {
	free   atomic.Int64
	within *Room // may be nil
}

// NewRoom returns a Room with a capacity of size bytes.
func NewRoom(size int) *Room {
	r := &Room{}
	r.free.Store(int64(size))
	return r
}

// Part returns a Room that may use at most size bytes of r.
func (r *Room) Part(size int) *Room {
	part := NewRoom(size)
	part.within = r
	return part
}

// Take borrows n bytes, or returns false if fewer are left.
func (r *Room) Take(n int) bool {
	if r.free.Add(-int64(n)) >= 0 && (r.within == nil || r.within.Take(n)) {
		return true
	}
	r.free.Add(int64(n))
	return false
}

// Give returns n bytes.
func (r *Room) Give(n int) {
	r.free.Add(int64(n))
	if r.within != nil {
		r.within.Give(n)
	}
}

// Free is how many bytes are left.
func (r *Room) Free() int { return int(r.free.Load()) }

// GetBuffer returns a buffer of at least size bytes. The buffer contains old data.
func GetBuffer(size int) *Buffer {
	class := max(bits.Len(uint(max(size, 1)-1)), minBufferBits)
	if class > maxBufferBits {
		return &Buffer{B: make([]byte, size), class: -1}
	}
	if b, ok := bufferPools[class-minBufferBits].Get().(*Buffer); ok {
		return b
	}
	for range refillBytes >> class {
		newBuffer(class).Release()
	}
	return newBuffer(class)
}

// refillBytes of small buffers are made when a pool is empty. During a garbage collection, each goroutine that
// allocates must do a fixed amount of marking, so a crowd of readers gets by with a fraction of that work.
const refillBytes = 128 << 10

func newBuffer(bits int) *Buffer {
	return &Buffer{B: make([]byte, 1<<bits), class: bits - minBufferBits}
}

// Release returns the buffer to the pool. Afterwards nobody may use the buffer, nor anything
// decoded from it. Releasing nil does nothing.
func (b *Buffer) Release() {
	if b == nil || b.class < 0 {
		return
	}
	b.B = b.B[:cap(b.B)]
	bufferPools[b.class].Put(b)
}

// growFactor limits a ReadBuffer to a multiple of the bytes received. A false length gains nothing.
const growFactor = 4

// ReadBuffer holds bytes that were read from a stream and not used yet. The zero value is empty.
type ReadBuffer struct {
	buf        *Buffer
	start, end int
}

// Len is the number of unused bytes.
func (b *ReadBuffer) Len() int { return b.end - b.start }

// Unused returns the unused bytes. They are valid until Fill or Release.
func (b *ReadBuffer) Unused() []byte {
	if b.buf == nil {
		return nil
	}
	return b.buf.B[b.start:b.end]
}

// Use marks the next n bytes as used.
func (b *ReadBuffer) Use(n int) { b.start += n }

// grows returns the size of the larger buffer that the next Fill needs, or 0.
func (b *ReadBuffer) grows(want int) int {
	if b.buf == nil || b.Len() < len(b.buf.B) {
		return 0
	}
	return min(growFactor*len(b.buf.B), max(want, len(b.buf.B)+1))
}

// Fill reads at least one more byte from r. The first buffer has size bytes. want is the length of
// the record that the unused bytes begin, or 0 if the length is not known yet.
func (b *ReadBuffer) Fill(r io.Reader, size, want int) error {
	if b.buf == nil || b.Len() == 0 && len(b.buf.B) > size { // the second case: a large record has passed
		b.Release()
		b.buf = GetBuffer(size)
	}
	if b.start > 0 {
		b.end = copy(b.buf.B, b.buf.B[b.start:b.end])
		b.start = 0
	}
	if size := b.grows(want); size > 0 {
		next := GetBuffer(size)
		copy(next.B, b.buf.B[:b.end])
		b.buf.Release()
		b.buf = next
	}
	n, err := r.Read(b.buf.B[b.end:])
	b.end += n
	if n > 0 {
		return nil // the next Read returns the error again
	}
	return cmp.Or(err, io.ErrNoProgress)
}

// Release drops all bytes and returns the memory to the pool.
func (b *ReadBuffer) Release() {
	b.buf.Release()
	*b = ReadBuffer{}
}
