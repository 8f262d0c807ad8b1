package gateway

import (
	"slices"

	"imroute/mesh/wire"
)

// A holder limits the messages of a slot by credit: the number of deliver frames that the node may still write.
// The credit of a Go program counts bytes instead: see slotTerms.

// mostCredit keeps the sum from overflowing.
const mostCredit = 1 << 62

func (sl *slot) addCredit(n uint32) {
	s := sl.s
	s.mu.Lock()
	defer s.mu.Unlock()
	sl.credit = min(sl.credit+int64(n), mostCredit)
	if sl.bundledHeadLocked() != nil { // the credit of the other members is about to follow
		sl.wakeTogetherLocked(nil)
	} else {
		sl.wakeLocked()
	}
}

func (sl *slot) answersOvertake() bool { return sl.limited && sl.c.terms.answersOvertake }

// hasCreditLocked reports whether the next frame in the queue of messages may be written. There must be a chunk.
func (sl *slot) hasCreditLocked() bool {
	next := sl.s.writer.dlv.chunks[0]
	return !sl.limited || sl.maySpendLocked() || len(next.items) == 0 || !sl.needsCredit(next, 0)
}

func (sl *slot) maySpendLocked() bool {
	return sl.credit > 0 || sl.c.terms.overdraws && sl.s.move.isSealed()
}

func (sl *slot) needsCredit(c *chunk, i int) bool {
	switch {
	case c.urgent:
		return false
	case c.items[i].shared != nil:
		return c.items[i].shared.Frame().Type == wire.TypeDeliver
	case i == 0:
		return sl.c.codec.IsDeliver(c.buf)
	}
	return sl.c.codec.IsDeliver(c.buf[c.items[i-1].end:])
}

// spendLocked pays for a chunk that was just taken, and puts back the frames for which the credit does not last.
func (sl *slot) spendLocked(c *chunk) {
	for i := range c.items {
		if !sl.needsCredit(c, i) {
			continue
		}
		if !sl.maySpendLocked() {
			q := &sl.s.writer.dlv
			q.chunks = slices.Insert(q.chunks, 0, c.cut(i))
			return
		}
		sl.credit -= sl.c.terms.creditPerFrame // slot.addTo pays for the bytes
	}
}

// cut moves the items from the i-th on into a new chunk. The sum of the costs stays the same.
func (c *chunk) cut(i int) *chunk {
	start := 0
	if i > 0 && c.lazy == 0 {
		start = c.items[i-1].end
	}
	rest := spare.Get().(*chunk)
	if c.lazy == 0 {
		rest.loan = wire.GetBuffer(len(c.buf) - start)
		rest.buf, c.buf = append(rest.loan.B[:0], c.buf[start:]...), c.buf[:start]
	}
	for _, it := range c.items[i:] {
		if it.shared != nil {
			rest.lazy += it.size
		}
		it.end -= start
		rest.add(it)
	}
	clear(c.items[i:])
	c.items, c.lazy = c.items[:i], c.lazy-rest.lazy
	return rest
}

// urgentChunk returns the chunk for frames that overtake all others and need no credit.
func (q *queue) urgentChunk() *chunk {
	if q.empty() || !q.chunks[0].urgent {
		c := newChunk(0)
		c.urgent = true
		q.chunks = slices.Insert(q.chunks, 0, c)
	}
	return q.chunks[0]
}
