package client

import (
	"cmp"
	"math/bits"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/recent"
)

// heldDedupe is dedupe for the live messages to many of a held id. A program may have thousands of members of one
// busy group, so a message takes only two bits. Guarded by inbox.mu.
type heldDedupe struct {
	senders recent.Map[uint64, *seenBits]
	aging   *time.Timer // nil: it does not run
}

// seenBits has at least the highest dedupeIDs counters of one sender's messages with ack.
type seenBits struct {
	top, passed uint64        // as in seenIDs
	words       []counterWord // by rising index
	count       int           // of the counters in words
}

// counterWord stands for the 64 counters from 64*index on.
type counterWord struct{ index, received, acked uint64 }

// find returns the place of a counter's word, and its bit there.
func (s *seenBits) find(counter uint64) (at int, bit uint64, exists bool) {
	at, exists = slices.BinarySearchFunc(s.words, counter/64, func(w counterWord, index uint64) int { return cmp.Compare(w.index, index) })
	return at, 1 << (counter % 64), exists
}

// add is dedupe.add.
func (s *seenBits) add(counter uint64) (fresh, acked bool) {
	at, bit, exists := s.find(counter)
	switch {
	case exists && s.words[at].received&bit != 0:
		return false, s.words[at].acked&bit != 0
	case counter <= s.passed:
		return false, false
	case !exists:
		s.words = slices.Insert(s.words, at, counterWord{index: counter / 64})
	}
	s.words[at].received |= bit
	s.top = max(s.top, counter)
	s.count++
	if rest := s.count - bits.OnesCount64(s.words[0].received); rest >= dedupeIDs {
		s.words, s.count = s.words[1:], rest
	}
	return true, false
}

func (q *inbox) admitHeldLocked(f *wire.Frame) (fresh, acked bool) {
	if q.toMany == nil {
		q.toMany = new(heldDedupe)
		q.toMany.senders.Limit = dedupeSenders
	}
	s, known := q.toMany.senders.Get(f.Instance)
	if !known {
		s = new(seenBits)
		q.toMany.senders.Put(f.Instance, s)
		q.ageLocked()
	}
	if f.Ack != wire.AckNone {
		return s.add(f.ID)
	}
	if f.ID <= s.top {
		return false, false
	}
	s.top, s.passed = f.ID, f.ID
	return true, false
}

// markAcked ignores the senders of other messages. d may be nil.
func (d *heldDedupe) markAcked(id wire.MessageID) {
	if d == nil {
		return
	}
	if s, known := d.senders.Get(id.Instance); known {
		if at, bit, exists := s.find(id.Counter); exists {
			s.words[at].acked |= s.words[at].received & bit
		}
	}
}

// ageLocked forgets the senders that stay silent for forgetAfter, or at most twice as long.
func (q *inbox) ageLocked() {
	d, age := q.toMany, time.Duration(q.forgetAfter.Load())
	if age == 0 || d.aging != nil || d.senders.Len() == 0 {
		return
	}
	d.aging = time.AfterFunc(age, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		if d.aging != nil {
			d.senders.Rotate()
			d.aging = nil
			q.ageLocked()
		}
	})
}

func (q *inbox) stopAging() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if d := q.toMany; d != nil && d.aging != nil {
		d.aging.Stop()
		d.aging = nil
	}
}
