package presence

import (
	"maps"
	"slices"

	"imroute/mesh/wire"
)

// WatchedGroups returns the groups that holders here watch, in no order.
func (p *Presence) WatchedGroups() []wire.Topic {
	p.rooms.mu.Lock()
	defer p.rooms.mu.Unlock()
	return slices.Collect(maps.Keys(p.rooms.by))
}

// Watchers returns the holders here that watch a group.
func (p *Presence) Watchers(group wire.Topic) (holders []Observer) {
	p.rooms.mu.Lock()
	defer p.rooms.mu.Unlock()
	if r := p.rooms.by[group]; r != nil {
		for w := range r.watchers {
			holders = append(holders, w.holder)
		}
	}
	return holders
}

// Expel ends the watches that the excluded holders have of a group. They get an empty list with the
// reason, if they have room.
func (p *Presence) Expel(group wire.Topic, excluded func(Observer) bool, text string) {
	p.rooms.mu.Lock()
	defer p.rooms.mu.Unlock()
	r := p.rooms.by[group]
	if r == nil {
		return
	}
	for w := range r.watchers {
		if excluded(w.holder) {
			p.leaveLocked(w, group)
			w.holder.Presence(&wire.Frame{Type: wire.TypeMembers, To: group.Name, Seq: 1, Code: wire.Forbidden, Text: text})
		}
	}
}
