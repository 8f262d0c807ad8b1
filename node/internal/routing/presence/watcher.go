package presence

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/base/work"
)

const (
	maxWaiting     = 1 << 20         // the FrameSize of one watcher's waiting requests: enough to watch each id by itself
	friendsTimeout = 5 * time.Second // for the friend source
)

// Observer has the methods that a watcher needs of its holder. No method may block.
type Observer interface {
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
	holder   Observer
	policy   Policy
	requests work.Queue[request]
	waiting  atomic.Int64 // the weight of requests, which limits that queue
	late     atomic.Bool  // the watcher has entries in Presence.late; set under the mu of Presence

	groups map[wire.Topic]struct{} // guarded by the mu of rooms; nil once ended

	mu    sync.Mutex
	ids   sightingSet
	lists []listed
	ended bool
}

// request has the fields of a watch or unwatch frame, or only the type renew.
type request struct {
	what   wire.Type
	id     uint64
	kind   wire.Kind
	to     string
	ids    []string
	weight int64
}

// NewWatcher returns the watcher of a holder.
func (p *Presence) NewWatcher(h Observer, policy Policy) *Watcher {
	w := &Watcher{p: p, holder: h, policy: policy, groups: map[wire.Topic]struct{}{}}
	w.requests = work.Queue[request]{Group: &p.work, Limit: math.MaxInt, Batch: wire.MaxWatches, Do: w.doAll}
	return w
}

// Watch takes a watch frame or an unwatch frame, and keeps its strings. It does not block.
// Observer.Result answers the frame.
//
// A watch reports the states of f.IDs to the holder from now on, or those of its friends if f.To is
// set. With kind group, f.To is a group, and the holder hears of its members. Unwatch ends that for
// ids, for all ids that came from a list, for a group, or for all ids.
func (w *Watcher) Watch(f *wire.Frame) {
	if !w.enqueue(f) {
		w.holder.Result(f.ID, wire.Overloaded, "", "wait for the results of earlier watches")
	}
}

// Recheck ends the watches that the holder may no longer have, after all earlier requests. It does
// not block, and returns false if too many requests wait.
func (w *Watcher) Recheck() bool { return w.enqueue(&wire.Frame{Type: wire.TypeRenew}) }

// enqueue returns false if too many requests wait.
func (w *Watcher) enqueue(f *wire.Frame) bool {
	r := request{what: f.Type, id: f.ID, kind: f.Kind, to: f.To, ids: f.IDs, weight: int64(wire.FrameSize(f))}
	if w.waiting.Add(r.weight) > maxWaiting {
		w.waiting.Add(-r.weight)
		return false
	}
	_ = w.requests.Add(r) // it fails only when the node stops
	return true
}

// doAll answers requests in their order. Consecutive ones share their round trips to other nodes.
func (w *Watcher) doAll(requests []request) {
	for len(requests) > 0 {
		n, ids := w.sharing(requests)
		shared := sync.OnceValue(func() lookups { return w.p.lookUp(ids) })
		for _, r := range requests[:n] {
			w.waiting.Add(-r.weight)
			w.do(r, shared)
		}
		requests = requests[n:]
	}
}

// sharing returns how many of the first requests can share one look-up, and the ids that they watch.
// A request for a list or a group stands alone, because the look-up would age while it waits.
func (w *Watcher) sharing(requests []request) (n int, ids []wire.ClientID) {
	for _, r := range requests {
		if r.to != "" || n > 0 && len(ids)+len(r.ids) > wire.MaxWatches {
			break
		}
		if n++; r.what == wire.TypeWatch {
			ids = append(ids, w.keysOf(r.ids)...)
		}
	}
	return max(n, 1), ids
}

func (w *Watcher) keysOf(ids []string) []wire.ClientID {
	keys := make([]wire.ClientID, 0, len(ids))
	for _, id := range ids {
		key := wire.ClientID{Tenant: w.holder.Client().Tenant, ID: id}
		if key.Validate() == nil { // a friend source may return anything
			keys = append(keys, key)
		}
	}
	return keys
}

func (w *Watcher) do(r request, shared func() lookups) {
	w.mu.Lock()
	ended := w.ended
	w.mu.Unlock()
	if ended {
		return
	}
	if r.what == wire.TypeRenew {
		w.recheck()
		return
	}
	code, text := wire.OK, ""
	switch stop := r.what == wire.TypeUnwatch; {
	case r.kind == wire.ToGroup:
		code, text = w.watchGroup(r.to, stop)
	case stop:
		w.unwatch(r.ids, r.to)
	default:
		code, text = w.watch(r.ids, r.to, shared)
	}
	w.holder.Result(r.id, code, "", text)
}

func (w *Watcher) watch(ids []string, list string, shared func() lookups) (wire.Code, string) {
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
	permitted := make([]string, 0, len(ids))
	for _, id := range ids {
		if why := w.policy.MayWatch(wire.ToClient, id, list); why == nil {
			permitted = append(permitted, id)
		} else if list == "" { // of its friends, the client sees only those that it may watch
			return why.Code, why.Text
		}
	}
	keys := w.keysOf(permitted)
	if !w.hasRoomFor(keys) {
		return wire.Refused, fmt.Sprintf("a session may watch %d ids at most", wire.MaxWatches)
	}
	var found lookups
	if list == "" {
		found = shared()
	} else {
		found = p.lookUp(keys)
	}
	for _, key := range keys {
		p.watch(w, key, list, found)
	}
	return wire.OK, found.text
}

// watch gives w the state of id, and all later ones.
func (p *Presence) watch(w *Watcher, id wire.ClientID, list string, found lookups) {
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
		s.since = found.began[s.epoch]
	}
	s.takeLastSeenLocked(found.seen, walltime.Read(p.cfg.Now))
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
