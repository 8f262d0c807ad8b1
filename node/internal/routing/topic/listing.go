package topic

import (
	"maps"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/sortedset"
)

// listing has the client ids of a topic's visible members in order.
type listing struct {
	ids *sortedset.Set
	// sessions counts the members with each id: a new session may join before its predecessor has left. The
	// shard's lock guards it.
	sessions map[string]int
}

// note is sortedset.Set.Note for a member that comes or leaves.
func (l *listing) note(id string, in bool) (worthKeeping bool) {
	if in {
		l.sessions[id]++
	} else if l.sessions[id]--; l.sessions[id] == 0 {
		delete(l.sessions, id)
	}
	return l.ids.Note(id, l.sessions[id] > 0)
}

// Page returns up to limit client ids after one, in order, and the number of all. It leaves out hidden members.
// The caller must not change the ids.
func (r *Registry[M]) Page(t wire.Topic, after string, limit int) (ids []string, total int) {
	if all := r.listed(t); all != nil {
		ids, total, _ = all.After(after) // loading cannot fail
	}
	return ids[:min(len(ids), limit)], total
}

// listed returns nil for an unknown topic. It leaves the sorting to the caller, which does not hold up the shard.
func (r *Registry[M]) listed(t wire.Topic) *sortedset.Set {
	sh := r.shard(t)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	e := sh.topics[t]
	if e == nil {
		return nil
	}
	if e.listing == nil {
		sessions := make(map[string]int, len(e.members))
		for _, m := range e.members {
			if !e.hidden[m] {
				sessions[m.Client().ID]++
			}
		}
		ids := slices.Collect(maps.Keys(sessions))
		e.listing = &listing{sortedset.New(func() ([]string, error) { return ids, nil }), sessions}
	}
	return e.listing.ids
}
