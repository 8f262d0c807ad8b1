package embedded

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"imroute/node/internal/store"
)

// Pick implements store.Answerer.
func (a answerer) Pick(q store.PickQuery) (store.Reply, error) {
	r := a.begin()
	numbers := store.Picked(q)
	r.Changes = make([]store.Change, 0, len(numbers))
	err := a.s.collect(numbers, &r)
	return r, err
}

// changeReader is State.change for rising numbers. One iterator finds each row from the one before.
type changeReader struct {
	s  *State
	it *pebble.Iterator // nil while the tail had all changes
	at store.At         // the change at which the iterator stands; 0: none
}

// read returns a change of Kind 0 for one that is deleted.
func (r *changeReader) read(at store.At) (c store.Change, err error) {
	if c, known := r.s.recentChange(at); known {
		return c, nil
	}
	if r.it == nil {
		r.it, err = r.s.db.NewIter(nil)
		if err != nil {
			return c, err
		}
	}
	if !r.find(at) {
		return c, r.it.Error()
	}
	v, err := r.it.ValueAndErr()
	if err == nil {
		err = store.DecodeChange(&c, bytes.Clone(v))
	}
	c.At = at
	return c, err
}

// mostSteps is how many steps to the next row cost less than a search.
const mostSteps = 16

// find moves the iterator to a change, and reports whether that exists.
func (r *changeReader) find(at store.At) bool {
	// The limit keeps the search for a deleted change from passing all the deleted ones after it.
	k, limit := key(rowChange, nil, uint64(at)), key(rowChange, nil, uint64(at)+1)
	state := pebble.IterValid
	if r.at == 0 || at-r.at > mostSteps {
		state = r.it.SeekGEWithLimit(k, limit)
	}
	for state == pebble.IterValid && bytes.Compare(r.it.Key(), k) < 0 {
		state = r.it.NextWithLimit(limit)
	}
	r.at = 0
	if state == pebble.IterValid && bytes.Equal(r.it.Key(), k) {
		r.at = at
	}
	return r.at != 0
}

// close adds its error to err.
func (r *changeReader) close(err *error) {
	if r.it != nil {
		*err = errors.Join(*err, r.it.Close())
	}
}
