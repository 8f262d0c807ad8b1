package presence

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

const (
	maxMembers = 10_000      // that a watcher sees of a group
	firstWait  = time.Second // for nodes that do not tell their members

	// grace is how long members who have left still count. So watchers do not see a member
	// reconnect, or move to another node.
	grace = time.Second
)

// rooms has the groups that holders here watch. mu guards everything in this file and in links.go.
type rooms struct {
	mu      sync.Mutex
	by      map[wire.Topic]*room
	links   map[raftfsm.Holder]*link
	changed map[*room]struct{} // some watcher may lack something
}

// room merges what all nodes tell about a group. A watcher who has room gets the changes of each
// round. One who missed a round gets a new list, so nothing is stored for slow watchers.
type room struct {
	group    wire.Topic
	from     map[raftfsm.Holder]*source
	until    time.Time            // new watchers wait for silent nodes until then
	sessions map[string]int       // of each user, on all nodes
	members  map[string]struct{}  // as watchers are told
	open     map[string]time.Time // users for whom the two may differ: when their grace ends
	round    uint64
	watchers map[*Watcher]*progress
}

// source is what one node has told.
type source struct {
	sessions map[string]int
	complete bool
}

// progress is what a watcher still gets of a round. Then it knows the members of that round.
type progress struct {
	round  uint64 // 0: none
	todo   []*wire.Frame
	hidden map[string]struct{} // members who block the watcher
}

// watchGroup starts or ends the watch of a group.
func (w *Watcher) watchGroup(name string, stop bool) (wire.Code, string) {
	p, t, text := w.p, wire.Topic{Tenant: w.holder.Client().Tenant, Kind: wire.TopicGroup, Name: name}, ""
	if !stop {
		if why := w.policy.MayWatch(wire.ToGroup, name, ""); why != nil {
			return why.Code, why.Text
		}
		text = p.refresh()
	}
	if stop {
		return w.setWatch(t, stop, text)
	}
	var code wire.Code
	if why := w.policy.Enter(name, func() { code, text = w.setWatch(t, false, text) }); why != nil {
		return why.Code, why.Text
	}
	return code, text
}

// setWatch starts or ends a watch that is allowed. text is that of the answer if all goes well.
func (w *Watcher) setWatch(t wire.Topic, stop bool, text string) (wire.Code, string) {
	p := w.p
	p.rooms.mu.Lock()
	defer p.rooms.mu.Unlock()
	r := p.rooms.by[t]
	switch {
	case stop || w.groups == nil: // nil: the holder has ended
		p.leaveLocked(w, t)
		return wire.OK, ""
	case len(w.groups) == wire.MaxWatches:
		return wire.Refused, fmt.Sprintf("a session may watch %d groups at most", wire.MaxWatches)
	case r == nil:
		r = &room{
			group: t, from: map[raftfsm.Holder]*source{}, sessions: map[string]int{}, members: map[string]struct{}{},
			open: map[string]time.Time{}, round: 1, watchers: map[*Watcher]*progress{},
		}
		p.rooms.by[t] = r
	}
	r.watchers[w], w.groups[t] = &progress{}, struct{}{}
	p.followLocked(r) // the table may be ahead of the events
	return wire.OK, text
}

func (p *Presence) leaveLocked(w *Watcher, t wire.Topic) {
	if r := p.rooms.by[t]; r != nil {
		delete(r.watchers, w)
		delete(w.groups, t)
		p.followLocked(r)
	}
}

// sawGroup follows an event of the table.
func (p *Presence) sawGroup(e *raftfsm.Event) {
	p.rooms.mu.Lock()
	defer p.rooms.mu.Unlock()
	if e.Kind == raftfsm.BlocksChanged || e.Kind == raftfsm.Resync {
		for _, r := range p.rooms.by {
			p.relistLocked(r, e.Route.Client)
		}
	}
	if r := p.rooms.by[e.Topic]; r != nil {
		p.followLocked(r)
	} else if e.Kind != raftfsm.TopicChanged && e.Kind != raftfsm.BlocksChanged { // an incarnation ended, or events were lost
		for _, r := range p.rooms.by {
			p.followLocked(r)
		}
	}
}

// followLocked follows the nodes that have members of a group now. A group without watchers ends.
func (p *Presence) followLocked(r *room) {
	var holders []raftfsm.Holder
	if len(r.watchers) > 0 {
		holders = p.cfg.Table.Holders(r.group, nil)
	} else {
		delete(p.rooms.by, r.group)
	}
	for h, from := range r.from {
		if !slices.Contains(holders, h) {
			r.forgetLocked(from)
			delete(r.from, h)
			p.unlinkLocked(r, h)
		}
	}
	for _, h := range holders {
		if r.from[h] == nil {
			r.from[h], r.until = &source{sessions: map[string]int{}}, time.Now().Add(firstWait)
			p.linkLocked(r, h)
		}
	}
	p.changedLocked(r)
}

func (p *Presence) changedLocked(r *room) {
	p.rooms.changed[r] = struct{}{}
	work.Wake(p.wake)
}

// countLocked notes that a user has one session more or less at a node.
func (r *room) countLocked(from *source, user string, n int) {
	for _, sessions := range []map[string]int{from.sessions, r.sessions} {
		if sessions[user] += n; sessions[user] == 0 {
			delete(sessions, user)
		}
	}
	r.open[user] = time.Now().Add(grace)
}

// forgetLocked drops what a node has told. Its members have the grace to be told again.
func (r *room) forgetLocked(from *source) {
	for user, n := range from.sessions {
		r.countLocked(from, user, -n)
	}
}

// settleLocked begins a round if members came or left. It returns the news, and whether somebody's
// grace has yet to end.
func (r *room) settleLocked(now time.Time) (news []*wire.Frame, waits bool) {
	var joined, left []string
	for user, due := range r.open {
		_, in := r.members[user]
		switch here := r.sessions[user] > 0; {
		case here == in:
			delete(r.open, user)
		case here && len(r.members) < maxMembers:
			r.members[user] = struct{}{}
			joined = append(joined, user)
		case !here && now.Before(due):
			waits = true
		case !here:
			delete(r.members, user)
			left = append(left, user)
		}
	}
	if len(joined)+len(left) > 0 {
		r.round++
	}
	return r.framesLocked(joined, left), waits
}

func (r *room) framesLocked(in, left []string) (out []*wire.Frame) {
	for len(in)+len(left) > 0 {
		i, l := wire.WatchIDs(in), wire.WatchIDs(left)
		out = append(out, &wire.Frame{Type: wire.TypeMembers, To: r.group.Name, IDs: in[:i], Left: left[:l]})
		in, left = in[i:], left[l:]
		out[len(out)-1].Count = uint32(len(in) + len(left))
	}
	return out
}

// listLocked returns the frames that replace a watcher's list.
func (r *room) listLocked(members []string) []*wire.Frame {
	list := r.framesLocked(members, nil)
	if list == nil {
		list = []*wire.Frame{{Type: wire.TypeMembers, To: r.group.Name}}
	}
	list[0].Seq = 1
	return list
}

// tellRooms gives watchers of groups what they lack, as far as they have room.
func (p *Presence) tellRooms() {
	p.rooms.mu.Lock()
	defer p.rooms.mu.Unlock()
	now := time.Now()
	for r := range p.rooms.changed {
		news, waits := r.settleLocked(now)
		silent := false
		for _, from := range r.from {
			silent = silent || !from.complete && now.Before(r.until)
		}
		var list []*wire.Frame // all members
		for w, at := range r.watchers {
			switch {
			case len(at.todo) > 0 || at.round == r.round || at.round == 0 && silent:
			case at.round != 0 && at.round == r.round-1 && news != nil:
				at.todo, at.round = p.withoutHiddenLocked(r, w, at, news), r.round
			default:
				if list == nil {
					list = r.listLocked(slices.Collect(maps.Keys(r.members)))
				}
				at.todo, at.round = p.withoutHiddenLocked(r, w, at, list), r.round
			}
			for len(at.todo) > 0 && w.holder.Presence(at.todo[0]) {
				at.todo = at.todo[1:]
			}
			waits = waits || at.round != r.round || len(at.todo) > 0
		}
		if waits {
			work.Wake(p.wake)
		} else {
			delete(p.rooms.changed, r)
		}
	}
}
