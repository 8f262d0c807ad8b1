package embedded

import (
	"bytes"
	"iter"
	"sync"

	"imroute/node/internal/base/recent"
	"imroute/node/internal/store"
)

// skips remembers long runs of messages that are unread for nobody, because they are imported or recalled. That
// never changes, so such a run is read only once.
type skips struct {
	mu   sync.Mutex
	runs recent.Map[store.At, store.Seq] // from a message of a run, to its earliest known one
}

// skipEvery is the distance of the messages at which a skip can begin.
const skipEvery = 32

func newSkips() *skips { return &skips{runs: recent.Map[store.At, store.Seq]{Limit: 1 << 14}} }

func (s *skips) get(from store.At) (store.Seq, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.runs.Get(from)
}

// put does nothing if from is 0.
func (s *skips) put(from store.At, to store.Seq) {
	if from == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.runs.Put(from, to)
}

// neverUnread reports whether a message is imported or recalled.
func neverUnread(indexValue []byte) bool {
	return isImported(indexValue) || bytes.Equal(indexValue[1:indexBytes], nobody)
}

// unreadRows yields the index of a conversation backwards from the change last. Of a run it may yield only the
// latest messages.
func (s *State) unreadRows(conv hash, last store.At, err *error) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		run := skipper{skips: s.skips}
		defer run.end()
		in := key(rowIndex, []hash{conv})
		for end := after(in); end != nil; {
			rows := s.rows(in, end, true, err)
			end = nil
			for k, v := range rows {
				if store.At(number(k, 0)) > last {
					continue
				}
				if !yield(k, v) {
					return
				}
				if v[0] == byte(store.Send) && run.pass(k, v) {
					end = key(rowIndex, []hash{conv}, uint64(run.earliest))
					break
				}
			}
		}
	}
}

// learnImports reads the messages that a committed batch has imported, so that not even the first push must.
func (s *State) learnImports(b *batch) {
	left := map[hash]int{} // rows, up to the skip that the batch before has left
	for i := range b.Fresh {
		if c := &b.Fresh[i]; c.Imported && c.Seq%skipEvery == 0 {
			left[b.Places[i].Conversation] += 3 * skipEvery
		}
	}
	for conv, n := range left {
		for range s.unreadRows(conv, b.Last, new(error)) { // a query meets an error again
			if n--; n == 0 {
				break
			}
		}
	}
}

// skipper is the run that a reader is in.
type skipper struct {
	skips    *skips
	from     store.At // 0: the reader has passed no message at which a skip can begin
	earliest store.Seq
}

// pass takes the next earlier message, and reports whether the reader should skip to earliest.
func (r *skipper) pass(k, v []byte) bool {
	if withheld := len(v) > indexBytes+1; withheld || !neverUnread(v) {
		r.end()
		return false
	}
	seq, at := store.Seq(number(k, 1)), store.At(number(k, 0))
	if r.earliest = seq; seq%skipEvery != 0 {
		return false
	}
	r.from = max(r.from, at)
	if to, known := r.skips.get(at); known {
		r.earliest = to
	}
	return r.earliest < seq
}

func (r *skipper) end() {
	r.skips.put(r.from, r.earliest)
	r.from = 0
}
