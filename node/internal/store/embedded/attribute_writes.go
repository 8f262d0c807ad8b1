package embedded

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"imroute/node/internal/base/recent"
	"imroute/node/internal/store"
)

// This file reads and writes the attributes of a batch.

// attributeCache is rowCache for attributes. It has the beginnings of large values too, and the attributes that a batch has
// written without reading them.
//
// Invariant: an entry has what the store has between two batches. Only batch.writeAttributes writes attributes, and it follows
// all reads of its batch.
type attributeCache struct {
	recent.Map[string, *cachedAttribute] // by the key of the row
}

type cachedAttribute struct {
	store.Footprint

	value []byte // its bytes never change
	isCut bool   // value has only store.HeadBytes
}

const (
	cachedAttributes   = 1 << 15 // of one generation
	maxCachedAttribute = 320     // enough for a job with a short payload
)

func (c *cachedAttribute) set(footprint store.Footprint, value []byte) {
	if c.Footprint, c.isCut = footprint, len(value) > maxCachedAttribute; c.isCut {
		value = value[:store.HeadBytes]
	}
	c.value = append([]byte(nil), value...)
}

// find returns nil if the cache does not know the row.
func (c *attributeCache) find(k []byte) *cachedAttribute {
	found, _ := recent.GetBytes(&c.Map, k)
	return found
}

func (c *attributeCache) written(k []byte, n *store.HeldAttribute[hash]) {
	switch found := c.find(k); {
	case found != nil && n.Exists():
		found.set(n.Footprint(), n.Value)
	case found != nil:
		c.Delete(string(k))
	case n.Exists() && n.Use() == store.ReadOften:
		found = new(cachedAttribute)
		found.set(n.Footprint(), n.Value)
		c.Put(string(k), found)
	}
}

// scratchKey returns the key of an attribute's row, which is valid until the next call.
func (b *batch) scratchKey(namespace hash, key []byte) []byte {
	b.scratch = appendAttributeKey(b.scratch[:0], namespace, key)
	return b.scratch
}

// readAttribute implements Txn.ReadAttribute. After a failure, the batch is never committed.
func (b *batch) readAttribute(namespace hash, key []byte, whole bool) (store.Attribute, bool) {
	k := b.scratchKey(namespace, key)
	cached := b.s.attributes.find(k)
	if cached == nil || whole && cached.isCut {
		var err error
		if cached, err = b.fetchAttribute(k, whole); err != nil {
			b.unreadable = cmp.Or(b.unreadable, err)
			return store.Attribute{}, false
		}
	}
	return store.Attribute{Value: slices.Clip(cached.value), Size: cached.Size, At: cached.At, Place: cached.Place}, cached.Exists
}

// fetchAttribute reads an attribute from Pebble, and caches it.
func (b *batch) fetchAttribute(k []byte, whole bool) (*cachedAttribute, error) {
	found := new(cachedAttribute)
	if b.s.format < store.Format6 {
		return found, nil
	}
	v, free, err := b.s.db.Get(k)
	if errors.Is(err, pebble.ErrNotFound) {
		b.s.attributes.Put(string(k), found)
		return found, nil
	} else if err != nil {
		return nil, err
	}
	if len(v) < attributeNumbers {
		return nil, errors.Join(store.ErrDamaged, free.Close())
	}
	found.set(footprintIn(v), v[attributeNumbers:])
	b.s.attributes.Put(string(k), found)
	if whole && found.isCut {
		found = &cachedAttribute{Footprint: found.Footprint, value: bytes.Clone(v[attributeNumbers:])}
	}
	return found, free.Close()
}

// eachAttribute calls visit for the stored attributes in some ranges. Those in two ranges come twice.
func (b *batch) eachAttribute(ranges map[store.NamespaceRange[hash]]bool, onlyKeys bool, visit func(store.NamespaceRange[hash], store.Attribute) error) error {
	if len(ranges) == 0 || b.s.format < store.Format6 {
		return nil
	}
	return b.s.readAttributes(func(attributes attributeReader) error {
		attributes.onlyKeys = onlyKeys
		for in := range ranges {
			found, err := attributes.scan(in.Namespace, []byte(in.From), []byte(in.To), 0)
			for i := 0; i < len(found) && err == nil; i++ {
				err = visit(in, found[i])
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (b *batch) loadAttributes() error {
	return b.eachAttribute(b.Wanted, false, func(in store.NamespaceRange[hash], n store.Attribute) error {
		b.Found(in.Namespace, n)
		return nil
	})
}

// writeAttributes deletes and writes what the Txn says, and counts it.
func (b *batch) writeAttributes() error {
	changed := slices.AppendSeq(make([]*store.HeldAttribute[hash], 0, 2*len(b.ops)), b.Changed())
	slices.SortFunc(changed, func(x, y *store.HeldAttribute[hash]) int { // see finish
		if x.Namespace != y.Namespace {
			return bytes.Compare(x.Namespace[:], y.Namespace[:])
		}
		return bytes.Compare(x.Key, y.Key)
	})
	for _, n := range changed {
		if err := b.writeAttribute(n); err != nil {
			return err
		}
	}
	return cmp.Or(b.unreadable, b.clearAttributes())
}

func (b *batch) writeAttribute(n *store.HeldAttribute[hash]) error {
	former, known := n.Stored()
	if !known {
		if stored, exists := b.readAttribute(n.Namespace, n.Key, false); exists {
			former = stored.Footprint()
		}
	}
	k := b.scratchKey(n.Namespace, n.Key)
	b.s.attributes.written(k, n)
	switch {
	case n.Exists():
		b.format = max(b.format, rowFormats[rowAttribute])
		row := b.b.SetDeferred(len(k), attributeNumbers+len(n.Value)) // so that a large value is copied once
		copy(row.Key, k)
		binary.BigEndian.PutUint64(row.Value, uint64(n.Size))
		binary.BigEndian.PutUint64(row.Value[8:], uint64(n.At))
		binary.BigEndian.PutUint64(row.Value[16:], uint64(n.Place))
		copy(row.Value[attributeNumbers:], n.Value)
		_ = row.Finish() // see batch.set
	case former.Exists:
		b.delete(k)
	}
	b.releaseFormer(n.Namespace, k, former)
	if growth := n.Size - former.Size; growth != 0 {
		return b.count(n.Tenant, 0, int64(growth))
	}
	return nil
}

// clearAttributes deletes the rest of Txn.Cleared.
func (b *batch) clearAttributes() error {
	deleted := map[string]bool{}
	return b.eachAttribute(b.Cleared, true, func(in store.NamespaceRange[hash], n store.Attribute) error {
		k := attributeKey(in.Namespace, n.Key)
		if deleted[string(k)] || b.Changes(in.Namespace, n.Key) {
			return nil
		}
		deleted[string(k)] = true
		b.delete(k)
		b.s.attributes.Delete(string(k))
		b.releaseFormer(in.Namespace, k, n.Footprint())
		return b.count(in.Tenant, 0, -int64(n.Size))
	})
}

// releaseFormer deletes the change that the former value of the row k has owned.
func (b *batch) releaseFormer(namespace hash, k []byte, former store.Footprint) {
	if former.Exists {
		b.garbage += uint64(len(k) + former.Size)
	}
	if former.At != 0 {
		b.gone[former.At] = true
		b.delete(key(rowChange, nil, uint64(former.At)))
		b.delete(key(rowIndex, []hash{namespace}, uint64(former.Place), uint64(former.At)))
	}
}
