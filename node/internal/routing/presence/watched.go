package presence

import (
	"slices"

	"imroute/mesh/wire"
)

// This file keeps track of the ids that a watcher watches.

// listed has those ids of a watcher that came from a list.
type listed struct {
	name string
	ids  sightingSet
}

// hasRoomFor reports whether w may watch these ids too. Requests run one at a time, so the room stays free.
func (w *Watcher) hasRoomFor(ids []wire.ClientID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	total := len(w.ids)
	for _, id := range ids {
		if !w.ids.has(id.ID) {
			total++
		}
	}
	return !w.ended && total <= wire.MaxWatches
}

// link notes a watch at both of its ends, unless w has ended. The caller holds the lock of the shard.
func (w *Watcher) link(s *sighting, list string) (again, ended bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return false, true
	}
	again = !w.ids.add(s)
	if !again {
		s.by.add(w)
	}
	if list == "" {
		return again, false
	}
	w.unlistLocked(s)
	i := slices.IndexFunc(w.lists, func(l listed) bool { return l.name == list })
	if i < 0 {
		i = len(w.lists)
		w.lists = append(w.lists, listed{name: list})
	}
	w.lists[i].ids.add(s)
	return again, false
}

// unlink is the reverse of link, if there is such a watch.
func (w *Watcher) unlink(s *sighting) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ids.remove(s) {
		s.by.remove(w)
		w.unlistLocked(s)
	}
}

func (w *Watcher) unlistLocked(s *sighting) {
	for i := range w.lists {
		w.lists[i].ids.remove(s)
	}
	w.lists = slices.DeleteFunc(w.lists, func(l listed) bool { return len(l.ids) == 0 })
}

// listOf returns the list that a watch came from, or "".
func (w *Watcher) listOf(s *sighting) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, l := range w.lists {
		if l.ids.has(s.id.ID) {
			return l.name
		}
	}
	return ""
}

func (w *Watcher) watches(s *sighting) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ids.has(s.id.ID)
}

// watched returns all ids, sorted.
func (w *Watcher) watched() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	ids := make([]string, len(w.ids))
	for i, s := range w.ids {
		ids[i] = s.id.ID
	}
	return ids
}
