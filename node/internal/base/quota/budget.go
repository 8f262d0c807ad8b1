package quota

import (
	"bytes"
	"context"
	"errors"
	"io"
)

// This file bounds the memory that calls take together. A call takes what it needs at worst
// before it allocates, waits while others hold too much, and gives back what it turns out not to need.

// Small is the number of bytes that a call may hold without a share. Every caller also bounds the
// number of its calls, so small ones never wait for large ones.
const Small = 128 << 10

// ErrNoRoom means that the context ended while other calls held the memory.
var ErrNoRoom = errors.New("too many large messages are under way")

// Budget is an amount of memory. Several goroutines may use it. It is divided among the claimants that
// the contexts of the calls name: see package quota.
type Budget struct {
	free *Pool
	most int // of one share
}

// NewBudget returns a budget of size bytes. A call that needs more than three quarters of them counts as
// that much: it runs without a second one of its size, and need not wait until all others have ended.
func NewBudget(size int) *Budget {
	return &Budget{free: NewPool(size), most: size / 4 * 3}
}

// Share is what one call holds of a Budget. It is for one goroutine at a time. The zero value holds nothing.
type Share struct {
	of    *Budget
	by    Claimant
	bytes int
}

// Take waits until n bytes are free. A call must not wait for a second share of one Budget.
func (b *Budget) Take(ctx context.Context, n int) (Share, error) {
	if n <= Small {
		return Share{}, nil
	}
	n = min(n, b.most)
	by := Of(ctx)
	if !b.free.Take(ctx, by, n) {
		return Share{}, ErrNoRoom
	}
	return Share{b, by, n}, nil
}

// Keep gives back all but n bytes.
func (s *Share) Keep(n int) {
	if n < s.bytes {
		s.of.free.Give(s.by, s.bytes-n)
		s.bytes = n
	}
}

// Release gives back everything. It may be called again.
func (s *Share) Release() { s.Keep(0) }

// copies is how often a JSON text is in memory while it is decoded: as it came, without its escapes,
// as a string and as bytes.
const copies = 4

// ReadJSON reads a body to its end, but at most limit bytes, once there is room to decode it. length
// is what the sender has announced, or -1. admitted is called if the wait for room may have taken
// time; it may be nil. The caller must release the share, also after an error.
func (b *Budget) ReadJSON(ctx context.Context, r io.Reader, length int64, limit int, admitted func()) ([]byte, Share, error) {
	most := limit
	if length >= 0 {
		most = int(min(length, int64(limit)))
	}
	r = io.LimitReader(r, int64(most))
	start, err := io.ReadAll(io.LimitReader(r, Small/copies))
	if err != nil || len(start) < Small/copies {
		return start, Share{}, err
	}
	share, err := b.Take(ctx, copies*most)
	if err != nil {
		return nil, share, err
	}
	if admitted != nil {
		admitted()
	}
	body := bytes.NewBuffer(start)
	if length >= 0 {
		body.Grow(most - len(start) + bytes.MinRead)
	}
	_, err = body.ReadFrom(r)
	share.Keep(copies * body.Len())
	return body.Bytes(), share, err
}
