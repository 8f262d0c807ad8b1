// Package recent has a bounded map that forgets what was not used for long.
package recent

// Map keeps its entries in two generations. An entry that is used moves to the young one. When the
// young generation is full, it becomes the old one, and the former old one is forgotten. So between
// Limit and 2*Limit of the entries used last are kept. A Map is for one goroutine at a time.
type Map[K comparable, V any] struct {
	Limit      int // entries of one generation
	Generation int // counts rotations: an entry that was used in this one is not forgotten yet

	young, old map[K]V
}

// Get returns an entry.
func (m *Map[K, V]) Get(key K) (V, bool) {
	v, ok := m.young[key]
	if !ok {
		if v, ok = m.old[key]; ok {
			m.Put(key, v)
		}
	}
	return v, ok
}

// GetBytes is Get without a copy of the key, unless the entry changes its generation.
func GetBytes[V any](m *Map[string, V], key []byte) (V, bool) {
	v, ok := m.young[string(key)]
	if !ok {
		if v, ok = m.old[string(key)]; ok {
			m.Put(string(key), v)
		}
	}
	return v, ok
}

// Put adds or replaces an entry.
func (m *Map[K, V]) Put(key K, v V) {
	if len(m.young) >= m.Limit {
		m.Rotate()
	}
	if m.young == nil {
		m.young = make(map[K]V)
	}
	m.young[key] = v
}

// Delete forgets an entry.
func (m *Map[K, V]) Delete(key K) {
	delete(m.young, key)
	delete(m.old, key)
}

// Rotate forgets the entries that were not used since the last rotation.
func (m *Map[K, V]) Rotate() {
	m.old, m.young = m.young, nil
	m.Generation++
}

// All yields the entries. One that is in both generations comes twice, with its present value last.
func (m *Map[K, V]) All(yield func(K, V) bool) {
	for _, generation := range [...]map[K]V{m.old, m.young} {
		for key, v := range generation {
			if !yield(key, v) {
				return
			}
		}
	}
}

// Len returns the number of entries. An entry in both generations counts twice.
func (m *Map[K, V]) Len() int { return len(m.young) + len(m.old) }
