package presence

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

const (
	maxRequests    = 64              // waiting requests of one watcher
	friendsTimeout = 5 * time.Second // for the friend source
	watchTimeout   = time.Second     // for Config.Refresh, and again for Config.Ages
)

// Holder has the methods that a watcher needs of its holder. No method may block.
type Holder interface {
	access.Client
	// Presence takes a state. It returns false if there is no room at the moment.
	Presence(f *wire.Frame) bool
	// Result answers the request with that id.
	Result(id uint64, code wire.Code, owner, text string)
}

// Policy decides what one holder may watch.
type Policy interface {
	// MayWatch returns why the holder may not watch an id or a group, or nil. list is the list that has the id, or "".
	MayWatch(kind wire.Kind, id, list string) *wire.Error
	// Enter calls enter if the holder has access to a group, and otherwise returns why not. It may
	// wait. Expel finds every watch that Enter has let in.
	Enter(group string, enter func()) *wire.Error
}

// Watcher is one holder's part of a Presence. All methods are safe for concurrent use.
type Watcher struct {
	p        *Presence
	holder   Holder
	policy   Policy
	requests work.Queue[wire.Frame]
	late     atomic.Bool // the watcher has entries in Presence.late; set under the mu of Presence

	groups map[wire.Topic]struct{} // guarded by the mu of rooms; nil once ended

	mu    sync.Mutex
	ids   sightingSet
	lists []listed
	ended bool
}

// NewWatcher returns the watcher of a holder.
func (p *Presence) NewWatcher(h Holder, policy Policy) *Watcher {
	w := &Watcher{p: p, holder: h, policy: policy, groups: map[wire.Topic]struct{}{}}
	w.requests = work.Queue[wire.Frame]{Group: &p.work, Limit: maxRequests, Batch: 1, Do: func(f []wire.Frame) { w.do(&f[0]) }}
	return w
}

// Watch takes a watch frame or an unwatch frame, and keeps its strings. It does not block.
// Holder.Result answers the frame.
//
// A watch reports the states of f.IDs to the holder from now on, or those of its friends if f.To is
// set. With kind group, f.To is a group, and the holder hears of its members. Unwatch ends that for
// ids, for all ids that came from a list, for a group, or for all ids.
func (w *Watcher) Watch(f *wire.Frame) {
	if errors.Is(w.requests.Add(*f), work.ErrFull) {
		w.holder.Result(f.ID, wire.Overloaded, "", "wait for the results of earlier watches")
	}
}

// Recheck ends the watches that the holder may no longer have, after all earlier requests. It does
// not block, and returns false if too many requests wait.
func (w *Watcher) Recheck() bool {
	return !errors.Is(w.requests.Add(wire.Frame{Type: wire.TypeRenew}), work.ErrFull)
}

func (w *Watcher) do(f *wire.Frame) {
	w.mu.Lock()
	ended := w.ended
	w.mu.Unlock()
	if ended {
		return
	}
	if f.Type == wire.TypeRenew {
		w.recheck()
		return
	}
	code, text := wire.OK, ""
	switch stop := f.Type == wire.TypeUnwatch; {
	case f.Kind == wire.ToGroup:
		code, text = w.watchGroup(f.To, stop)
	case stop:
		w.unwatch(f.IDs, f.To)
	default:
		code, text = w.watch(f.IDs, f.To)
	}
	w.holder.Result(f.ID, code, "", text)
}

func (w *Watcher) watch(ids []string, list string) (wire.Code, string) {
	p := w.p
	if list != "" {
		if p.cfg.Friends == nil {
			return wire.Refused, "this cluster has no friend source: name the ids to watch"
		}
		var err error
		if ids, err = p.friends(w.holder.Client()); err != nil {
			return wire.Unavailable, "the friend source " + err.Error()
		}
	}
	keys := make([]wire.ClientID, 0, len(ids))
	for _, id := range ids {
		if why := w.policy.MayWatch(wire.ToClient, id, list); why != nil {
			if list != "" {
				continue // the client sees those friends only that it may watch
			}
			return why.Code, why.Text
		}
		key := wire.ClientID{Tenant: w.holder.Client().Tenant, ID: id}
		if key.Validate() == nil { // a friend source may return anything
			keys = append(keys, key)
		}
	}
	if !w.hasRoomFor(keys) {
		return wire.Refused, fmt.Sprintf("a session may watch %d ids at most", wire.MaxWatches)
	}
	text := p.refresh()
	began, seen := p.began(keys), p.storedLastSeen(keys)
	for _, key := range keys {
		p.watch(w, key, list, began, seen)
	}
	return wire.OK, text
}

// refresh makes the table current. It returns a text for the holder if that fails.
func (p *Presence) refresh() string {
	ctx, cancel := context.WithTimeout(p.ctx, watchTimeout)
	defer cancel()
	if p.cfg.Quorum.Refresh(ctx) != nil {
		return "without a quorum: as far as this node knows"
	}
	return ""
}

// began returns the start times of sessions, by epoch. It asks only about sessions that no holder
// on this node has watched before.
func (p *Presence) began(ids []wire.ClientID) map[wire.Epoch]int64 {
	var unknown []raftfsm.Route
	for _, id := range ids {
		r, online := p.newest(id)
		if !online {
			continue
		}
		sh := p.shard(id)
		sh.mu.Lock()
		s := sh.by[id]
		known := s != nil && s.epoch == r.Epoch && s.since != 0
		sh.mu.Unlock()
		if !known {
			unknown = append(unknown, r)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(p.ctx, watchTimeout)
	defer cancel()
	began := make(map[wire.Epoch]int64, len(unknown))
	for i, age := range p.cfg.Owner.Ages(ctx, unknown) {
		if age > 0 {
			began[unknown[i].Epoch] = walltime.Read(p.cfg.Now).Add(-age).UnixMilli()
		}
	}
	return began
}

// watch gives w the state of id, and all later ones.
func (p *Presence) watch(w *Watcher, id wire.ClientID, list string, began map[wire.Epoch]int64, seen map[wire.ClientID]int64) {
	sh := p.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	s, known := sh.by[id]
	if known {
		p.lookAgainLocked(s, false) // the table may be ahead of the events
	} else {
		s = &sighting{id: wire.ClientID{Tenant: id.Tenant, ID: strings.Clone(id.ID)}} // or it would hold the whole request
	}
	again, ended := w.link(s, list)
	if ended {
		return
	}
	if !known {
		sh.by[s.id] = s
		p.stats.Watched.Add(1)
		p.lookLocked(s, 0)
	}
	if s.online && s.since == 0 {
		s.since = began[s.epoch]
	}
	s.takeLastSeenLocked(seen, walltime.Read(p.cfg.Now))
	switch _, wasHidden := s.hidden[w]; {
	case !p.hides(id, w):
		s.revealLocked(w)
	case !again:
		s.hideLocked(w, 0) // as for an id that nobody here has seen online
	case !wasHidden:
		s.hideLocked(w, s.epoch)
	}
	p.tellLocked(w, s)
}

func (w *Watcher) unwatch(ids []string, list string) {
	if len(ids) == 0 {
		ids = w.watched()
	}
	for _, id := range slices.Backward(ids) { // the end of a sightingSet is the cheapest to remove
		w.p.unwatch(w, wire.ClientID{Tenant: w.holder.Client().Tenant, ID: id}, list)
	}
}

// unwatch ends a watch. With a list, it ends only a watch from that list.
func (p *Presence) unwatch(w *Watcher, id wire.ClientID, list string) {
	sh := p.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	s := sh.by[id]
	if s == nil || list != "" && w.listOf(s) != list {
		return
	}
	delete(s.hidden, w)
	delete(s.unblocked, w)
	w.unlink(s)
	if len(s.by.all) == 0 {
		delete(sh.by, id)
		p.stats.Watched.Add(-1)
	}
}

func (w *Watcher) recheck() {
	for _, id := range w.watched() {
		// Whether an id had to come from the list was settled when its watch began.
		if w.policy.MayWatch(wire.ToClient, id, wire.FriendsList) != nil {
			w.unwatch([]string{id}, "")
		}
	}
	w.p.rooms.mu.Lock()
	groups := slices.Collect(maps.Keys(w.groups))
	w.p.rooms.mu.Unlock()
	for _, t := range groups {
		why := w.policy.MayWatch(wire.ToGroup, t.Name, "")
		if why == nil {
			why = w.policy.Enter(t.Name, func() {})
		}
		if why != nil {
			w.watchGroup(t.Name, true)
		}
	}
}

// End ends all watching. The holder gets no further state.
func (w *Watcher) End() {
	w.mu.Lock()
	w.ended = true
	w.mu.Unlock()
	w.unwatch(nil, "")
	w.p.mu.Lock()
	delete(w.p.late, w)
	w.p.mu.Unlock()
	w.p.rooms.mu.Lock()
	defer w.p.rooms.mu.Unlock()
	for t := range w.groups {
		w.p.leaveLocked(w, t)
	}
	w.groups = nil
}
