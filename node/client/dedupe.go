package client

import (
	"slices"

	"imroute/node/internal/base/recent"
)

const (
	// dedupeIDs is how many messages of a sender are remembered.
	dedupeIDs = 1024
	// dedupeSenders is how many senders are remembered: at least so many, at most twice as many.
	dedupeSenders = 1024
)

// dedupe remembers the messages that a Client received, and which of them it acknowledged. The
// memory survives reconnects. It is bounded, and older messages count as new: losing a message
// would be worse than repeating it.
type dedupe struct {
	senders  recent.Map[uint64, *seenIDs] // by sender instance
	last     *seenIDs                     // most often the next message has the same sender
	lastFrom uint64
}

func newDedupe() dedupe { return dedupe{senders: recent.Map[uint64, *seenIDs]{Limit: dedupeSenders}} }

// seenIDs is what dedupe knows of one sender.
type seenIDs struct {
	top    uint64              // highest counter
	passed uint64              // highest counter of a message without ack
	ids    []uint64            // of messages with ack, rising; at 2*dedupeIDs the lower half goes
	acked  map[uint64]struct{} // nil until needed
}

func (d *dedupe) sender(instance uint64) *seenIDs {
	if d.last != nil && d.lastFrom == instance {
		return d.last
	}
	s, ok := d.senders.Get(instance)
	if !ok {
		s = new(seenIDs)
		d.senders.Put(instance, s)
	}
	d.last, d.lastFrom = s, instance
	return s
}

// pass reports whether a message without ack is new. Such messages arrive in order, so the highest
// counter decides and no id is stored.
func (d *dedupe) pass(instance, counter uint64) bool {
	s := d.sender(instance)
	if counter <= s.top {
		return false
	}
	s.top, s.passed = counter, counter
	return true
}

// add reports whether a message with ack is new, and otherwise whether it was acknowledged. A node
// may repeat a message without ack and ask for an ack then, so the counters of pass count here too.
func (d *dedupe) add(instance, counter uint64) (fresh, acked bool) {
	s := d.sender(instance)
	if counter <= s.passed {
		_, found := slices.BinarySearch(s.ids, counter)
		_, acked = s.acked[counter]
		return false, found && acked
	}
	s.top = max(s.top, counter)
	i := len(s.ids)
	if i > 0 && counter <= s.ids[i-1] {
		var found bool
		if i, found = slices.BinarySearch(s.ids, counter); found {
			_, acked = s.acked[counter]
			return false, acked
		}
	}
	if len(s.ids) == 2*dedupeIDs {
		if i < dedupeIDs {
			return true, false // too old to be remembered
		}
		for _, id := range s.ids[:dedupeIDs] {
			delete(s.acked, id)
		}
		s.ids = s.ids[:copy(s.ids, s.ids[dedupeIDs:])]
		i -= dedupeIDs
	}
	s.ids = slices.Insert(s.ids, i, counter)
	return true, false
}

// markAcked notes that the application has acknowledged a message.
func (d *dedupe) markAcked(instance, counter uint64) {
	s, known := d.senders.Get(instance)
	if !known {
		return
	}
	if _, found := slices.BinarySearch(s.ids, counter); !found {
		return
	}
	if s.acked == nil {
		s.acked = make(map[uint64]struct{})
	}
	s.acked[counter] = struct{}{}
}
