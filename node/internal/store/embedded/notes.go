package embedded

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"imroute/node/internal/store"
)

// noteNumbers is the length of the numbers before the value of a note.
const noteNumbers = 3 * 8

func noteKey(shelf hash, k []byte) []byte { return append(key(rowNote, []hash{shelf}), k...) }

// noteReader reads ranges of notes, all as they were when it was made.
type noteReader struct{ *pebble.Iterator }

// readNotes calls read with a noteReader.
func (s *State) readNotes(read func(noteReader) error) error {
	it, err := s.db.NewIter(&pebble.IterOptions{})
	if err != nil {
		return err
	}
	return errors.Join(read(noteReader{it}), it.Close())
}

// scan returns the first notes of a range. most 0: all of them.
func (r noteReader) scan(shelf hash, from, to []byte, most int) (found []store.Note, _ error) {
	if bytes.Compare(from, to) >= 0 {
		return nil, nil
	}
	if len(to) == len(from)+1 && to[len(from)] == 0 && bytes.HasPrefix(to, from) {
		most = 1 // a step to the next key would pass all former values of this one
	}
	r.SetBounds(noteKey(shelf, from), noteKey(shelf, to))
	for ok := r.First(); ok; ok = len(found) != most && r.Next() {
		v, err := r.ValueAndErr()
		if err != nil {
			return nil, err
		}
		note, err := decodeNote(r.Key(), v)
		if err != nil {
			return nil, err
		}
		found = append(found, note)
	}
	return found, r.Error()
}

// decodeNote returns a note that shares no memory with its row.
func decodeNote(k, v []byte) (store.Note, error) {
	if len(v) < noteNumbers {
		return store.Note{}, store.ErrDamaged
	}
	n := v[:noteNumbers]
	return store.Note{
		Key: bytes.Clone(k[1+len(hash{}):]), Value: append([]byte(nil), v[noteNumbers:]...),
		Size: int(number(n, 2)), At: store.At(number(n, 1)), Place: store.Seq(number(n, 0)),
	}, nil
}

// Notes implements history.Answerer.
func (a answerer) Notes(q store.NotesQuery) (store.Reply, error) {
	r := a.begin()
	if a.s.now().format < store.Format6 {
		r.Notes = make([][]store.Note, len(q.Ranges))
		return r, nil
	}
	var err error
	r.Notes, err = a.s.notesIn(q.Ranges)
	if slices.ContainsFunc(r.Notes, func(found []store.Note) bool { return len(found) > 0 }) {
		a.s.publishing.Lock() // so that no later reply has a text from the tail that is older than these notes
		defer a.s.publishing.Unlock()
	}
	return r, err
}

// notesIn returns the notes of each range.
func (s *State) notesIn(ranges []store.NoteRange) ([][]store.Note, error) {
	found := make([][]store.Note, len(ranges))
	return found, s.readNotes(func(notes noteReader) (err error) {
		for i := 0; i < len(ranges) && err == nil; i++ {
			in := &ranges[i]
			found[i], err = notes.scan(store.KeyOfShelf(in.Shelf, conversation, hashOfUser), in.Keys.From, in.Keys.To, in.Most)
		}
		return err
	})
}

// eachNote calls visit for the stored notes in some ranges. Those in two ranges come twice.
func (b *batch) eachNote(ranges map[store.ShelfRange[hash]]bool, visit func(store.ShelfRange[hash], store.Note) error) error {
	if len(ranges) == 0 || b.format < store.Format6 {
		return nil
	}
	return b.s.readNotes(func(notes noteReader) error {
		for in := range ranges {
			found, err := notes.scan(in.Shelf, []byte(in.From), []byte(in.To), 0)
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

func (b *batch) loadNotes() error {
	return b.eachNote(b.Wanted, func(in store.ShelfRange[hash], n store.Note) error {
		b.Found(in.Shelf, n)
		return nil
	})
}

// writeNotes deletes and writes what the Draft says, and counts it.
func (b *batch) writeNotes() error {
	deleted := map[string]bool{}
	err := b.eachNote(b.Cleared, func(in store.ShelfRange[hash], n store.Note) error {
		k := noteKey(in.Shelf, n.Key)
		if deleted[string(k)] {
			return nil
		}
		deleted[string(k)] = true
		b.delete(k)
		if n.At != 0 {
			b.gone[n.At] = true
			b.delete(key(rowChange, nil, uint64(n.At)))
			b.delete(key(rowIndex, []hash{in.Shelf}, uint64(n.Place), uint64(n.At)))
		}
		return b.count(in.Tenant, 0, -int64(n.Size))
	})
	for n := range b.Written() {
		b.set(noteKey(n.Shelf, n.Key), append(numbers(uint64(n.Size), uint64(n.At), uint64(n.Place)), n.Value...))
		err = errors.Join(err, b.count(n.Tenant, 0, int64(n.Size)))
	}
	return err
}
