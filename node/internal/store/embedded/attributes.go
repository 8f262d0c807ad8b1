package embedded

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"imroute/node/internal/store"
)

// attributeNumbers is the length of the numbers before the value of an attribute.
const attributeNumbers = 3 * 8

func attributeKey(namespace hash, k []byte) []byte {
	return append(key(rowAttribute, []hash{namespace}), k...)
}

// attributeReader reads ranges of attributes, all as they were when it was made.
type attributeReader struct {
	*pebble.Iterator
	onlyKeys bool // leaves the values out
}

// readAttributes calls read with an attributeReader.
func (s *State) readAttributes(read func(attributeReader) error) error {
	it, err := s.db.NewIter(&pebble.IterOptions{})
	if err != nil {
		return err
	}
	return errors.Join(read(attributeReader{Iterator: it}), it.Close())
}

// scan returns the first attributes of a range. most 0: all of them.
func (r attributeReader) scan(namespace hash, from, to []byte, most int) (found []store.Attribute, _ error) {
	if bytes.Compare(from, to) >= 0 {
		return nil, nil
	}
	if (store.Keys{From: from, To: to}).IsOneKey() {
		most = 1 // a step to the next key would pass all former values of this one
	}
	r.SetBounds(attributeKey(namespace, from), attributeKey(namespace, to))
	for ok := r.First(); ok; ok = len(found) != most && r.Next() {
		v, err := r.ValueAndErr()
		if err != nil {
			return nil, err
		}
		if r.onlyKeys {
			v = v[:min(len(v), attributeNumbers)]
		}
		attribute, err := decodeAttribute(r.Key(), v)
		if err != nil {
			return nil, err
		}
		found = append(found, attribute)
	}
	return found, r.Error()
}

// attribute returns one attribute with up to most bytes of its value, or none. That is much faster than a scan, which must
// search each table of Pebble.
func (b *batch) attribute(namespace hash, k []byte, most int) ([]store.Attribute, error) {
	k = attributeKey(namespace, k)
	v, err := b.cachedRow(k)
	if v == nil || err != nil {
		return nil, err
	}
	attribute, err := decodeAttribute(k, v[:min(len(v), attributeNumbers+most)])
	return []store.Attribute{attribute}, err
}

// decodeAttribute returns an attribute that shares no memory with its row.
func decodeAttribute(k, v []byte) (store.Attribute, error) {
	if len(v) < attributeNumbers {
		return store.Attribute{}, store.ErrDamaged
	}
	n := v[:attributeNumbers]
	return store.Attribute{
		Key: bytes.Clone(k[1+len(hash{}):]), Value: append([]byte(nil), v[attributeNumbers:]...),
		Size: int(number(n, 2)), At: store.At(number(n, 1)), Place: store.Seq(number(n, 0)),
	}, nil
}

// Attributes implements store.Answerer.
func (a answerer) Attributes(q store.AttributesQuery) (store.Reply, error) {
	r := a.begin()
	if a.s.now().format < store.Format6 {
		r.Attributes = make([][]store.Attribute, len(q.Ranges))
		return r, nil
	}
	var err error
	r.Attributes, err = a.s.attributesOf(q)
	if slices.ContainsFunc(r.Attributes, func(found []store.Attribute) bool { return len(found) > 0 }) {
		a.s.publishing.Lock() // so that no later reply has a text from the tail that is older than these attributes
		defer a.s.publishing.Unlock()
	}
	return r, err
}

// attributesIn returns the attributes of each range.
func (s *State) attributesIn(ranges []store.AttributeRange) ([][]store.Attribute, error) {
	return s.attributesOf(store.AttributesQuery{Ranges: ranges})
}

func (s *State) attributesOf(q store.AttributesQuery) ([][]store.Attribute, error) {
	ranges, found := q.Ranges, make([][]store.Attribute, len(q.Ranges))
	return found, s.readAttributes(func(attributes attributeReader) (err error) {
		attributes.onlyKeys = q.OnlyKeys
		for i := 0; i < len(ranges) && err == nil; i++ {
			in := &ranges[i]
			found[i], err = attributes.scan(store.KeyOfNamespace(in.Namespace, conversation, hashOfUser), in.Keys.From, in.Keys.To, in.Most)
		}
		return err
	})
}

// wholeValue is more bytes than any value has.
const wholeValue = 1 << 30

// eachAttribute calls visit for the stored attributes in some ranges, of whose values it needs up to most bytes. Those in
// two ranges come twice. A batch reads each range once, because it mostly replaces what it has read. So the calls that
// need more bytes must come first.
func (b *batch) eachAttribute(ranges map[store.NamespaceRange[hash]]bool, most int, visit func(store.NamespaceRange[hash], store.Attribute) error) error {
	if len(ranges) == 0 || b.format < store.Format6 {
		return nil
	}
	if b.attributes == nil {
		b.attributes = make(map[store.NamespaceRange[hash]][]store.Attribute, len(ranges))
	}
	return b.s.readAttributes(func(attributes attributeReader) (err error) {
		attributes.onlyKeys = most == 0
		for in := range ranges {
			found, known := b.attributes[in]
			switch from, to := []byte(in.From), []byte(in.To); {
			case known:
			case most > 0 && store.Keys{From: from, To: to}.IsOneKey():
				found, err = b.attribute(in.Namespace, from, most)
			default:
				found, err = attributes.scan(in.Namespace, from, to, 0)
			}
			b.attributes[in] = found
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
	err := b.eachAttribute(b.Wanted, wholeValue, func(in store.NamespaceRange[hash], n store.Attribute) error {
		b.Found(in.Namespace, n)
		return nil
	})
	if err != nil {
		return err
	}
	return b.eachAttribute(b.WantedHeads, store.HeadBytes, func(in store.NamespaceRange[hash], n store.Attribute) error {
		b.FoundHead(in.Namespace, n)
		return nil
	})
}

// writeAttributes deletes and writes what the Txn says, and counts it.
func (b *batch) writeAttributes() error {
	deleted := map[string]bool{}
	err := b.eachAttribute(b.Cleared, 0, func(in store.NamespaceRange[hash], n store.Attribute) error {
		k := attributeKey(in.Namespace, n.Key)
		if deleted[string(k)] {
			return nil
		}
		deleted[string(k)] = true
		b.garbage += uint64(len(k) + n.Size)
		if !b.Replaces(in.Namespace, n.Key) {
			b.delete(k)
		}
		if n.At != 0 {
			b.gone[n.At] = true
			b.delete(key(rowChange, nil, uint64(n.At)))
			b.delete(key(rowIndex, []hash{in.Namespace}, uint64(n.Place), uint64(n.At)))
		}
		return b.count(in.Tenant, 0, -int64(n.Size))
	})
	for n := range b.Written() {
		b.set(attributeKey(n.Namespace, n.Key), append(numbers(uint64(n.Size), uint64(n.At), uint64(n.Place)), n.Value...))
		err = errors.Join(err, b.count(n.Tenant, 0, int64(n.Size)))
	}
	return err
}
