package filter

import (
	"iter"
	"slices"
)

// Set maps filters to values, and finds those that match a topic. The zero value is empty. A Set
// has no lock. It keeps the strings that it is given, and must not change during an iteration.
type Set[V any] struct {
	few  []item[V]   // searched one by one; empty while many is set
	many *indexed[V] // nil until there are more than maxFew
}

// maxFew is the size up to which a list is smaller than a map, and as fast.
const maxFew = 4

type item[V any] struct {
	filter string
	value  V
}

type indexed[V any] struct {
	items  map[string]item[V]
	shapes []Shape // in the order of their first use
	counts map[Shape]int
}

func (s *Set[V]) indexOf(filter string) int {
	return slices.IndexFunc(s.few, func(it item[V]) bool { return it.filter == filter })
}

// Len returns the number of filters.
func (s *Set[V]) Len() int {
	if s.many != nil {
		return len(s.many.items)
	}
	return len(s.few)
}

// Get returns the value of a filter.
func (s *Set[V]) Get(filter string) (value V, found bool) {
	if s.many != nil {
		it, found := s.many.items[filter]
		return it.value, found
	}
	if i := s.indexOf(filter); i >= 0 {
		return s.few[i].value, true
	}
	return value, false
}

// Put adds a filter, or replaces its value.
func (s *Set[V]) Put(filter string, value V) {
	it := item[V]{filter, value}
	switch i := s.indexOf(filter); {
	case s.many != nil:
		s.many.put(it)
	case i >= 0:
		s.few[i] = it
	case len(s.few) < maxFew:
		s.few = append(s.few, it)
	default:
		s.many = &indexed[V]{items: map[string]item[V]{}, counts: map[Shape]int{}}
		for _, old := range s.few {
			s.many.put(old)
		}
		s.many.put(it)
		s.few = nil
	}
}

func (x *indexed[V]) put(it item[V]) {
	_, had := x.items[it.filter]
	x.items[it.filter] = it
	if had {
		return
	}
	shape := ShapeOf(it.filter)
	x.counts[shape]++
	if x.counts[shape] == 1 {
		x.shapes = append(x.shapes, shape)
	}
}

// Delete removes a filter, and reports whether the set had it.
func (s *Set[V]) Delete(filter string) bool {
	if i := s.indexOf(filter); i >= 0 {
		s.few = slices.Delete(s.few, i, i+1)
		return true
	}
	if _, had := s.Get(filter); !had {
		return false
	}
	x, shape := s.many, ShapeOf(filter)
	delete(x.items, filter)
	x.counts[shape]--
	if x.counts[shape] == 0 {
		delete(x.counts, shape)
		x.shapes = slices.DeleteFunc(x.shapes, func(other Shape) bool { return other == shape })
	}
	if len(x.items) == 0 {
		s.many = nil
	}
	return true
}

// All yields every filter with its value, in no order.
func (s *Set[V]) All() iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		for _, it := range s.few {
			if !yield(it.filter, it.value) {
				return
			}
		}
		if s.many == nil {
			return
		}
		for _, it := range s.many.items {
			if !yield(it.filter, it.value) {
				return
			}
		}
	}
}

// Matching yields the filters that match a topic, with their values.
func (s *Set[V]) Matching(topic string) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) { s.match(topic, yield) }
}

func (s *Set[V]) match(topic string, yield func(string, V) bool) {
	for _, it := range s.few {
		if Match(it.filter, topic) && !yield(it.filter, it.value) {
			return
		}
	}
	if s.many == nil {
		return
	}
	var buf [256]byte
	for _, shape := range s.many.shapes {
		candidate, ok := shape.Candidate(buf[:0], topic)
		if !ok {
			continue
		}
		it, found := s.many.items[string(candidate)]
		if found && !yield(it.filter, it.value) {
			return
		}
	}
}
