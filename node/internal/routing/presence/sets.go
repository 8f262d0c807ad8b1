package presence

import (
	"slices"
	"strings"
)

// A node may have millions of watches. Each is a pointer in a watcherSet and one in a sightingSet, because
// entries of maps take several times as much.

// manyWatchers is the size beyond which a linear search takes too long.
const manyWatchers = 1024

// watcherSet has the watchers of an id. The zero value is empty.
type watcherSet struct {
	all    []*Watcher
	places map[*Watcher]int // in all; nil until there are more than manyWatchers
}

// add takes a watcher that is not in the set.
func (set *watcherSet) add(w *Watcher) {
	set.all = append(withRoom(set.all), w)
	switch {
	case set.places != nil:
		set.places[w] = len(set.all) - 1
	case len(set.all) > manyWatchers:
		set.places = make(map[*Watcher]int, len(set.all))
		for i, each := range set.all {
			set.places[each] = i
		}
	}
}

// remove takes a watcher that is in the set.
func (set *watcherSet) remove(w *Watcher) {
	last := len(set.all) - 1
	place, indexed := set.places[w]
	if indexed {
		set.places[set.all[last]] = place
		delete(set.places, w)
	} else {
		place = slices.Index(set.all, w)
	}
	set.all[place] = set.all[last]
	set.all = without(set.all, last)
	if len(set.all) < manyWatchers/2 {
		set.places = nil
	}
}

// sightingSet has up to wire.MaxWatches sightings of one tenant, sorted by id.
type sightingSet []*sighting

func (set sightingSet) find(id string) (place int, found bool) {
	return slices.BinarySearchFunc(set, id, func(s *sighting, id string) int { return strings.Compare(s.id.ID, id) })
}

func (set sightingSet) has(id string) bool {
	_, found := set.find(id)
	return found
}

// add reports whether s is new to the set.
func (set *sightingSet) add(s *sighting) bool {
	place, found := set.find(s.id.ID)
	if !found {
		*set = slices.Insert(withRoom(*set), place, s)
	}
	return !found
}

// remove reports whether the set had s.
func (set *sightingSet) remove(s *sighting) bool {
	place, found := set.find(s.id.ID)
	if found {
		*set = without(*set, place)
	}
	return found
}

// withRoom makes room for one more element. It grows a list by a quarter, where append would double it.
func withRoom[T any](list []T) []T {
	if len(list) < cap(list) {
		return list
	}
	return append(slices.Grow([]T(nil), len(list)+len(list)/4+1), list...)
}

// without deletes an element, and frees the room of a list that has shrunk a lot.
func without[T any](list []T, place int) []T {
	list = slices.Delete(list, place, place+1)
	if len(list) < cap(list)/4 {
		return append([]T(nil), list...)
	}
	return list
}
