package embedded

import (
	"bytes"

	"imroute/node/internal/base/recent"
)

// rowCache has the small rows that recent batches have read. A busy conversation reads and rewrites the same few
// rows for each message, and each search in Pebble's memory tables costs microseconds.
//
// Invariant: an entry has the value that the row will have once the present batch is committed, or nil if there is no
// such row. So every write of these kinds of rows must pass batch.set or batch.delete. The goroutine that applies owns
// the cache.
type rowCache struct {
	rows recent.Map[string, []byte]
}

const (
	cachedRows     = 1 << 13 // of one generation
	maxCachedValue = 256
)

func isCached(k []byte) bool {
	return k[0] == rowMembership || k[0] == rowListEntry
}

// written follows a write of the present batch. A nil v stands for a deletion.
func (c *rowCache) written(k, v []byte) {
	if !isCached(k) {
		return
	}
	if _, known := c.rows.Get(string(k)); known && len(v) <= maxCachedValue {
		c.rows.Put(string(k), bytes.Clone(v))
	} else if known {
		c.rows.Delete(string(k))
	}
}

// cachedRow is State.get for a row that the batch has not written yet. The caller must not change the result.
func (b *batch) cachedRow(k []byte) ([]byte, error) {
	rows := &b.s.cached.rows
	v, known := rows.Get(string(k))
	if known {
		return v, nil
	}
	v, err := b.s.get(k)
	if err == nil && len(v) <= maxCachedValue {
		rows.Put(string(k), v)
	}
	return v, err
}
