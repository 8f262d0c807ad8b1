package routing

import (
	"hash/maphash"
	"sync"
)

// This file recognises stored messages that come a second time, by their positions in the store.

// StoredKey names a message, or its copy for one of several recipients.
type StoredKey struct {
	At   uint64 // rises with time
	Part uint64
}

// StoredSource stands for messages that come in the order of their positions, and must not pass twice.
type StoredSource uint64

// AnySource is that of a message which had better pass twice than never.
const AnySource StoredSource = 0

var sourceSeed = maphash.MakeSeed()

// SourceOf returns the Source of a client's messages to one address.
func SourceOf(from, to string, part uint64) StoredSource {
	return StoredSource((maphash.Comparable(sourceSeed, [2]string{from, to}) ^ part) | 1)
}

// MaxSeenStored is how many keys a SeenStored remembers, and how many sources at least. They take some megabytes.
const MaxSeenStored = 1 << 17

// SeenStored has the latest keys. Of older ones it has the highest position for each source, so that a busy node
// still lets a message pass whose first attempt never came. The zero value is empty. It is safe for
// concurrent use.
type SeenStored struct {
	mu    sync.Mutex
	known map[StoredKey]struct{}
	ring  []storedArrival // the same, in their order
	next  int             // the oldest in a full ring

	young, old map[StoredSource]uint64 // the highest At that is forgotten
	floor      uint64                  // likewise, for the sources that are forgotten too
}

type storedArrival struct {
	StoredKey
	source StoredSource
}

// Seen notes a key, and reports whether it came before. So does one that may be forgotten, unless it is
// of AnySource.
func (s *SeenStored) Seen(key StoredKey, source StoredSource) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.known[key]; known || source != AnySource && key.At <= max(s.young[source], s.old[source], s.floor) {
		return true
	}
	if s.known == nil {
		s.known = map[StoredKey]struct{}{}
	}
	s.known[key] = struct{}{}
	if len(s.ring) < MaxSeenStored {
		s.ring = append(s.ring, storedArrival{key, source})
		return false
	}
	s.forget(s.ring[s.next])
	s.ring[s.next] = storedArrival{key, source}
	s.next = (s.next + 1) % MaxSeenStored
	return false
}

func (s *SeenStored) forget(a storedArrival) {
	delete(s.known, a.StoredKey)
	if a.source == AnySource {
		return
	}
	if s.young == nil || len(s.young) == MaxSeenStored {
		for _, at := range s.old {
			s.floor = max(s.floor, at)
		}
		s.young, s.old = map[StoredSource]uint64{}, s.young
	}
	s.young[a.source] = max(s.young[a.source], a.At)
}
