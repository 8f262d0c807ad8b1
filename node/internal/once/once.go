// Package once recognises stored messages that come a second time, by their positions in the store.
package once

import "sync"

// Key names a message, or its copy for one of several recipients.
type Key struct {
	At   uint64 // rises with time
	Part uint64
}

// Limit is how many keys a Set remembers. They take some megabytes.
const Limit = 1 << 17

// Set has the latest keys. The zero value is empty. It is safe for concurrent use.
type Set struct {
	mu    sync.Mutex
	known map[Key]struct{}
	ring  []Key  // the same, in the order of their arrival
	next  int    // the oldest in a full ring
	floor uint64 // the highest At that is forgotten
}

// Seen notes a key, and reports whether it came before. With atMostOnce, so does one that may be
// forgotten.
func (s *Set) Seen(key Key, atMostOnce bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.known[key]; known || atMostOnce && key.At <= s.floor {
		return true
	}
	if s.known == nil {
		s.known = map[Key]struct{}{}
	}
	s.known[key] = struct{}{}
	if len(s.ring) < Limit {
		s.ring = append(s.ring, key)
		return false
	}
	oldest := s.ring[s.next]
	delete(s.known, oldest)
	s.floor = max(s.floor, oldest.At)
	s.ring[s.next] = key
	s.next = (s.next + 1) % Limit
	return false
}
