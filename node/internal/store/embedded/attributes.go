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
	return appendAttributeKey(make([]byte, 0, 1+len(namespace)+len(k)), namespace, k)
}

func appendAttributeKey(b []byte, namespace hash, k []byte) []byte {
	return append(append(append(b, rowAttribute), namespace[:]...), k...)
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
	first, ok := attributeKey(namespace, from), false
	if r.SetBounds(first, attributeKey(namespace, to)); (store.Keys{From: from, To: to}).IsOneKey() {
		most = 1                   // a step to the next key would pass all former values of this one
		ok = r.SeekPrefixGE(first) // unlike First, this uses the Bloom filters
	} else {
		ok = r.First()
	}
	for ; ok; ok = len(found) != most && r.Next() {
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

// decodeAttribute returns an attribute that shares no memory with its row.
func decodeAttribute(k, v []byte) (store.Attribute, error) {
	if len(v) < attributeNumbers {
		return store.Attribute{}, store.ErrDamaged
	}
	n := footprintIn(v)
	return store.Attribute{
		Key: bytes.Clone(k[1+len(hash{}):]), Value: append([]byte(nil), v[attributeNumbers:]...), Size: n.Size, At: n.At, Place: n.Place,
	}, nil
}

// footprintIn takes a row of at least attributeNumbers bytes.
func footprintIn(v []byte) store.Footprint {
	n := v[:attributeNumbers]
	return store.Footprint{Exists: true, Size: int(number(n, 2)), At: store.At(number(n, 1)), Place: store.Seq(number(n, 0))}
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
