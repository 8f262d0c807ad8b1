package presence

import (
	"slices"

	"imroute/mesh/wire"
)

// A user who blocks a watcher looks offline to that watcher, and is in none of its member lists.

// Blocks tells who blocks whom; *raftfsm.FSM implements it.
type Blocks interface {
	HasBlocks() bool
	Blocks(client wire.ClientID, other string) bool
}

func (p *Presence) anyBlocks() bool { return p.cfg.Blocks != nil && p.cfg.Blocks.HasBlocks() }

// hides reports whether the user of id blocks a watcher.
func (p *Presence) hides(id wire.ClientID, w *Watcher) bool {
	return p.anyBlocks() && p.cfg.Blocks.Blocks(id, w.holder.Client().ID)
}

// hideLocked makes the id look offline to w, with an epoch that no longer changes.
func (s *sighting) hideLocked(w *Watcher, epoch wire.Epoch) {
	if s.hidden == nil {
		s.hidden = map[*Watcher]wire.Epoch{}
	}
	s.hidden[w] = epoch
}

// revealLocked is the reverse of hideLocked.
func (s *sighting) revealLocked(w *Watcher) {
	if _, hidden := s.hidden[w]; !hidden {
		return
	}
	delete(s.hidden, w)
	if !s.online {
		return
	}
	if s.unblocked == nil {
		s.unblocked = map[*Watcher]struct{}{}
	}
	s.unblocked[w] = struct{}{}
}

// showLocked tells a watcher the state of an id if it differs from what the watcher has seen.
// before is the state that watchers who are not blocked have.
func (p *Presence) showLocked(w *Watcher, s *sighting, before state) {
	_, wasHidden := s.hidden[w]
	news := false
	switch hidden := p.hides(s.id, w); {
	case hidden && !wasHidden:
		s.hideLocked(w, before.epoch)
		news = before.online
	case !hidden && wasHidden:
		s.revealLocked(w)
		news = s.online || s.lastSeen != 0
	case !hidden:
		news = s.state != before
	}
	if news {
		p.tellLocked(w, s)
	}
}

// sawBlocks handles a change of a user's blocks. Devices that are offline look the same to everybody.
func (p *Presence) sawBlocks(user wire.ClientID) {
	p.lookAgain(user)
	for _, d := range p.cfg.Table.Devices(user, nil) {
		p.lookAgain(d.Client)
	}
}

// relistLocked makes a new list for each watcher whose hidden members have changed. It checks one
// user, or all members if user is zero.
func (p *Presence) relistLocked(r *room, user wire.ClientID) {
	_, member := r.members[user.ID]
	if user.ID != "" && (!member || user.Tenant != r.group.Tenant) {
		return
	}
	for w, at := range r.watchers {
		_, wasHidden := at.hidden[user.ID]
		if user.ID == "" && (p.anyBlocks() || len(at.hidden) > 0) || user.ID != "" && wasHidden != p.hides(user, w) {
			at.round = 0
			p.changedLocked(r)
		}
	}
}

// withoutHiddenLocked returns the frames of a round as one watcher gets them.
func (p *Presence) withoutHiddenLocked(r *room, w *Watcher, at *progress, frames []*wire.Frame) []*wire.Frame {
	whole := frames[0].Seq == 1
	if whole {
		at.hidden = nil
	}
	if !p.anyBlocks() && len(at.hidden) == 0 {
		return frames
	}
	hidesNow := func(user string) bool {
		if !p.hides(wire.ClientID{Tenant: r.group.Tenant, ID: user}, w) {
			return false
		}
		if at.hidden == nil {
			at.hidden = map[string]struct{}{}
		}
		at.hidden[user] = struct{}{}
		return true
	}
	wasHidden := func(user string) bool {
		_, was := at.hidden[user]
		return was
	}
	if len(at.hidden) == 0 && !slices.ContainsFunc(frames, func(f *wire.Frame) bool { return slices.ContainsFunc(f.IDs, hidesNow) }) {
		return frames
	}
	var in, left []string
	for _, f := range frames {
		in = append(in, slices.DeleteFunc(slices.Clone(f.IDs), hidesNow)...)
		left = append(left, slices.DeleteFunc(slices.Clone(f.Left), wasHidden)...)
		for _, user := range f.Left {
			delete(at.hidden, user)
		}
	}
	if whole {
		return r.listLocked(in)
	}
	return r.framesLocked(in, left)
}
