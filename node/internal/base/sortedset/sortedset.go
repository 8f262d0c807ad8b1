// Package sortedset keeps names in order for those who read them page by page, while others change them.
package sortedset

import (
	"maps"
	"slices"
	"sync"
)

// Set follows a set of names that is kept elsewhere. A change is only noted, so that it costs its author
// almost nothing. The next reader merges the changes into the sorted names, which are sorted only once. Its
// methods are safe for concurrent use.
type Set struct {
	reading sync.Mutex               // taken before mu
	load    func() ([]string, error) // guarded by reading; nil once it has succeeded

	mu      sync.Mutex
	sorted  []string        // replaced under both locks, and never changed
	changes map[string]bool // whether each name is in the set now
}

// New returns a set whose first reader calls load, which returns the names in any order. The caller must Note every
// change that load may miss. Those that it does not miss do no harm.
func New(load func() ([]string, error)) *Set { return &Set{load: load, changes: map[string]bool{}} }

// minBacklog is how many changes even a small set keeps for its next reader.
const minBacklog = 1024

// Note records that a name is in the set, or is not. It returns false if nobody has read the set for so long that
// a new one would be cheaper. The caller should drop the set then, which bounds its memory.
func (s *Set) Note(name string, in bool) (worthKeeping bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes[name] = in
	return len(s.changes) <= max(len(s.sorted), minBacklog)
}

// After returns the names after one, in order, and the size of the whole set. The caller must not change them.
func (s *Set) After(name string) (names []string, total int, err error) {
	s.reading.Lock()
	defer s.reading.Unlock()
	names = s.sorted
	if s.load != nil {
		if names, err = s.load(); err != nil {
			return nil, 0, err
		}
		s.load = nil
		slices.Sort(names)
	}
	s.mu.Lock()
	changes := s.changes
	s.changes = map[string]bool{}
	s.mu.Unlock()
	names = merge(names, changes)
	s.mu.Lock()
	s.sorted = names
	s.mu.Unlock()
	i, found := slices.BinarySearch(names, name)
	if found {
		i++
	}
	return names[i:], len(names), nil
}

func merge(sorted []string, changes map[string]bool) []string {
	if len(changes) == 0 {
		return sorted
	}
	out := make([]string, 0, len(sorted)+len(changes))
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		i, found := slices.BinarySearch(sorted, name)
		out, sorted = append(out, sorted[:i]...), sorted[i:]
		if found {
			sorted = sorted[1:]
		}
		if changes[name] {
			out = append(out, name)
		}
	}
	return append(out, sorted...)
}
