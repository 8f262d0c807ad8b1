// Package topic keeps which groups and services have members on this node.
//
// A topic is a group or a service. The cluster agrees only on which nodes have a member of a topic,
// not on the members themselves. So the first member that joins here costs one agreed operation,
// and so does the last one that leaves. All other changes stay on this node.
//
// Joins waits until all nodes know of a join, and Reporter tells them how many members this node has.
//
// The package does not know which members other nodes have, and does not decide who may join.
package topic

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/quota"
	"imroute/raftfsm"
)

const (
	shardCount = 64

	// linger delays the Leave of a topic without members. It spares two agreed operations when a
	// member comes back soon, or when one member follows another.
	linger = 2 * time.Second

	// maxMemberships bounds the memory of one node. A membership takes about 100 bytes. Sessions with
	// very many topics are stopped earlier, by package handler.
	maxMemberships quota.Limit = 5_000_000
)

// Member is one session in a topic.
type Member interface {
	Client() wire.ClientID
	// Lasting tells whether the member stays in t when Clear removes the others. It must not call
	// the registry.
	Lasting(t wire.Topic) bool
	// Removed tells the member that Clear removed it from t, and why. It must not block.
	Removed(t wire.Topic, code wire.Code, text string)
}

type key interface {
	comparable
	Member
}

// Registry holds the members that topics have on this node. It serves one incarnation of the node:
// when that ends, its sessions are closed, and clients join again when they log in again. All
// methods are safe for concurrent use.
type Registry[M key] struct {
	propose  Propose
	occupied func(t wire.Topic, occupied bool) // see OnOccupied
	count    atomic.Int64                      // memberships
	groups   groups
	shards   [shardCount]shard[M]
}

// groups counts the groups, filters and shares of each tenant that have members here, or had some a moment ago.
type groups struct {
	mu sync.Mutex
	of map[string]int
}

func (g *groups) add(t wire.Topic, n int) {
	if t.Kind == wire.TopicService {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.of[t.Tenant] += n; g.of[t.Tenant] == 0 {
		delete(g.of, t.Tenant)
	}
}

// Propose brings a Join or Leave to the state machine. It must not block. It calls answered exactly
// once, perhaps before it returns. The error says that the incarnation ended first.
type Propose func(op raftfsm.Op, answered func(raftfsm.OpResult, error))

type shard[M key] struct {
	mu      sync.Mutex
	groups  *groups        // of the registry
	members map[string]int // memberships by tenant, without zeros
	topics  map[wire.Topic]*entry[M]
	// empty holds when each topic without members is given up. Topics that the cluster never heard
	// of are not in it.
	empty map[wire.Topic]time.Duration
	// followers are called for each member that comes or leaves: see Follow.
	followers map[wire.Topic]map[any]func(user string, in bool)
}

// entry is a topic that has members here, or that the cluster still believes to have some.
type entry[M key] struct {
	members  []M
	at       map[M]int // index in members
	snapshot []M       // a copy of members that never changes; nil after each change
	agreed   bool      // the cluster knows that this node holds the topic
	inFlight bool      // a Join (if not agreed) or a Leave (if agreed) is in flight
	waiting  []joining[M]
	hidden   map[M]bool // see Hide
	listing  *listing   // nil until somebody asks for a Page
}

// joining is a member whose Join was not answered yet.
type joining[M key] struct {
	member   M
	answered func(*wire.Error)
}

// New returns an empty registry. Its Run must run too.
func New[M key](propose Propose) *Registry[M] {
	r := &Registry[M]{propose: propose, occupied: func(wire.Topic, bool) {}, groups: groups{of: map[string]int{}}}
	for i := range r.shards {
		r.shards[i].groups = &r.groups
		r.shards[i].members = map[string]int{}
		r.shards[i].topics = map[wire.Topic]*entry[M]{}
		r.shards[i].empty = map[wire.Topic]time.Duration{}
		r.shards[i].followers = map[wire.Topic]map[any]func(string, bool){}
	}
	return r
}

// OnOccupied makes the registry call f when a topic gets its first member, before that Join is
// answered, and when it loses its last one. f must not block or call the registry. Call OnOccupied
// before the first Join.
func (r *Registry[M]) OnOccupied(f func(t wire.Topic, occupied bool)) { r.occupied = f }

func (r *Registry[M]) shard(t wire.Topic) *shard[M] { return &r.shards[t.HashID()%shardCount] }

// Join makes m a member of t. It calls answered exactly once, perhaps before it returns, and never
// with a lock of the registry. After nil, every linearizable read shows that this node holds t.
// After an error, m is no member.
//
// Join returns true if the answer comes before that of any operation that is proposed later. It
// returns false if a Leave of t must be answered first.
func (r *Registry[M]) Join(t wire.Topic, m M, answered func(*wire.Error)) (inOrder bool) {
	sh, room := r.shard(t), r.hasRoomForMember(t.Tenant)
	sh.mu.Lock()
	e, known := sh.topics[t]
	if !known {
		e = &entry[M]{at: map[M]int{}}
	}
	if _, in := e.at[m]; !in {
		if !room {
			sh.mu.Unlock()
			answered(&wire.Error{Code: wire.Overloaded, Text: "too many memberships on this node"})
			return true
		}
		r.count.Add(1)
		sh.members[t.Tenant]++
		e.at[m] = len(e.members)
		e.members = append(e.members, m)
		e.snapshot = nil
		sh.tellLocked(t, e, m, true)
		if len(e.members) == 1 {
			r.occupied(t, true)
		}
		if !known {
			sh.topics[t] = e
			sh.groups.add(t, 1)
		}
		delete(sh.empty, t)
	}
	if e.agreed && !e.inFlight {
		sh.mu.Unlock()
		answered(nil)
		return true
	}
	inOrder = !e.agreed
	e.waiting = append(e.waiting, joining[M]{m, answered})
	kind := sh.nextLocked(t, e)
	sh.mu.Unlock()
	r.tell(t, kind)
	return inOrder
}

// hasRoomForMember reports whether a tenant may have one more membership. No shard may be locked.
func (r *Registry[M]) hasRoomForMember(tenant string) bool {
	used, own := int(r.count.Load()), 0
	for i := 0; used >= int(maxMemberships) && i < shardCount; i++ {
		sh := &r.shards[i]
		sh.mu.Lock()
		own += sh.members[tenant]
		sh.mu.Unlock()
	}
	return maxMemberships.Fits(used, own, 1)
}

// Leave ends a membership. It returns false if m was no member of t.
func (r *Registry[M]) Leave(t wire.Topic, m M) bool {
	sh := r.shard(t)
	sh.mu.Lock()
	e := sh.topics[t]
	if e == nil || !r.removeLocked(t, e, m) {
		sh.mu.Unlock()
		return false
	}
	left := e.abandonLocked()
	var next raftfsm.OpKind
	if t.Kind == wire.TopicShare { // its row attracts messages that others could take, so it does not linger
		next = sh.nextLocked(t, e)
	} else {
		sh.emptiedLocked(t, e)
	}
	sh.mu.Unlock()
	r.tell(t, next)
	for _, j := range left {
		j.answered(&wire.Error{Code: wire.Left, Text: "left before the cluster had agreed"})
	}
	return true
}

// Clear removes the members of t that are not lasting, and tells them why. It returns their number.
func (r *Registry[M]) Clear(t wire.Topic, code wire.Code, text string) int {
	sh := r.shard(t)
	sh.mu.Lock()
	e := sh.topics[t]
	if e == nil || len(e.members) == 0 {
		sh.mu.Unlock()
		return 0
	}
	members, hidden := map[M]bool{}, len(e.hidden)
	for _, m := range slices.Backward(e.members) { // removeLocked moves only the last member
		if !m.Lasting(t) {
			r.removeLocked(t, e, m)
			members[m] = true
		}
	}
	waiting, removed := e.abandonLocked(), len(members)-(hidden-len(e.hidden))
	sh.emptiedLocked(t, e)
	sh.mu.Unlock()
	for _, j := range waiting {
		delete(members, j.member)
		j.answered(&wire.Error{Code: code, Text: text})
	}
	for m := range members {
		m.Removed(t, code, text)
	}
	return removed
}

// abandonLocked takes the joins of removed members off the waiting list, and returns them.
func (e *entry[M]) abandonLocked() (removed []joining[M]) {
	var stay []joining[M]
	for _, j := range e.waiting {
		if _, in := e.at[j.member]; in {
			stay = append(stay, j)
		} else {
			removed = append(removed, j)
		}
	}
	e.waiting = stay
	return removed
}

func (r *Registry[M]) removeLocked(t wire.Topic, e *entry[M], m M) bool {
	i, in := e.at[m]
	if !in {
		return false
	}
	var none M
	last := len(e.members) - 1
	e.members[i] = e.members[last]
	e.at[e.members[i]] = i
	e.members[last] = none
	e.members = e.members[:last]
	delete(e.at, m)
	e.snapshot = nil
	r.count.Add(-1)
	sh := r.shard(t)
	if sh.members[t.Tenant]--; sh.members[t.Tenant] == 0 {
		delete(sh.members, t.Tenant)
	}
	if !e.hidden[m] {
		sh.tellLocked(t, e, m, false)
	}
	delete(e.hidden, m)
	if last == 0 {
		r.occupied(t, false)
	}
	return true
}

// Hide makes a member leave for those who Follow t. It stays among the Members, and so still gets messages.
func (r *Registry[M]) Hide(t wire.Topic, m M) {
	sh := r.shard(t)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	e := sh.topics[t]
	if e == nil || e.hidden[m] {
		return
	}
	if _, in := e.at[m]; in {
		if e.hidden == nil {
			e.hidden = map[M]bool{}
		}
		e.hidden[m] = true
		sh.tellLocked(t, e, m, false)
	}
}

func (sh *shard[M]) tellLocked(t wire.Topic, e *entry[M], m M, in bool) {
	if e.listing != nil && !e.listing.note(m.Client().ID, in) {
		e.listing = nil
	}
	for _, f := range sh.followers[t] {
		f(m.Client().User(), in)
	}
}

// Follow calls f with the users of up to most members of t, and then for each member that comes or
// leaves. It ends when Follow is called with the same key and nil. f must not block or call the
// registry.
func (r *Registry[M]) Follow(t wire.Topic, key any, most int, f func(user string, in bool)) {
	sh := r.shard(t)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if f == nil {
		if delete(sh.followers[t], key); len(sh.followers[t]) == 0 {
			delete(sh.followers, t)
		}
		return
	}
	if sh.followers[t] == nil {
		sh.followers[t] = map[any]func(string, bool){}
	}
	sh.followers[t][key] = f
	if e := sh.topics[t]; e != nil {
		for _, m := range e.members {
			if most > 0 && !e.hidden[m] {
				most--
				f(m.Client().User(), true)
			}
		}
	}
}

// emptiedLocked gives t up after a while if it has no members left.
func (sh *shard[M]) emptiedLocked(t wire.Topic, e *entry[M]) {
	switch {
	case len(e.members) > 0:
	case e.agreed || e.inFlight:
		sh.empty[t] = clock.Now() + linger
	default:
		sh.forget(t)
	}
}

func (sh *shard[M]) forget(t wire.Topic) {
	delete(sh.topics, t)
	sh.groups.add(t, -1)
}

// nextLocked returns the operation that the cluster must hear now, or 0. It compares the members
// with what the cluster was told last, so the order of past events does not matter.
func (sh *shard[M]) nextLocked(t wire.Topic, e *entry[M]) raftfsm.OpKind {
	_, lingers := sh.empty[t]
	switch has := len(e.members) > 0; {
	case e.inFlight: // its answer comes back here
		return 0
	case has && !e.agreed:
		e.inFlight = true
		return raftfsm.Join
	case !has && e.agreed && !lingers:
		e.inFlight = true
		return raftfsm.Leave
	case !has && !e.agreed:
		sh.forget(t)
		delete(sh.empty, t)
	}
	return 0
}

// tell proposes what nextLocked returned. The shard must not be locked.
func (r *Registry[M]) tell(t wire.Topic, kind raftfsm.OpKind) {
	if kind != 0 {
		r.propose(raftfsm.Op{Kind: kind, Topic: t}, func(res raftfsm.OpResult, err error) { r.told(t, kind, res, err) })
	}
}

// told takes the answer to a Join or Leave.
func (r *Registry[M]) told(t wire.Topic, kind raftfsm.OpKind, res raftfsm.OpResult, err error) {
	var why *wire.Error
	switch {
	case err != nil:
		why = &wire.Error{Code: wire.Unavailable, Text: err.Error()}
	case res.Code == raftfsm.OpOverloaded && t.Kind >= wire.TopicFilter:
		why = wire.Errorf(wire.Overloaded, "the tenant has %d shapes of filters, the filter has %d shares, or the cluster has as many "+
			"groups as it can hold", raftfsm.MaxShapes, raftfsm.MaxShares)
	case res.Code == raftfsm.OpOverloaded:
		why = &wire.Error{Code: wire.Overloaded, Text: "the cluster has as many groups as it can hold"}
	case res.Code != raftfsm.OpOK:
		why = &wire.Error{Code: wire.Refused, Text: "joining: " + res.Code.String()}
	}
	sh := r.shard(t)
	sh.mu.Lock()
	e := sh.topics[t]
	e.inFlight = false
	var done []joining[M]
	if why != nil || kind == raftfsm.Join { // members that joined during a Leave wait for a Join
		done, e.waiting = e.waiting, nil
	}
	if why == nil {
		e.agreed = kind == raftfsm.Join
	} else {
		for _, j := range done {
			r.removeLocked(t, e, j.member)
		}
	}
	var next raftfsm.OpKind
	if err == nil { // after the incarnation there is nobody left to tell
		next = sh.nextLocked(t, e)
	}
	sh.mu.Unlock()
	r.tell(t, next)
	for _, j := range done {
		j.answered(why)
	}
}

// Run gives up topics that have no members, until ctx ends.
func (r *Registry[M]) Run(ctx context.Context) {
	for clock.Sleep(ctx, linger/4) {
		r.sweep()
	}
}

// sweep proposes a Leave for each topic that has been without members long enough.
func (r *Registry[M]) sweep() {
	now := clock.Now()
	for i := range r.shards {
		sh := &r.shards[i]
		var leaves []wire.Topic
		sh.mu.Lock()
		for t, due := range sh.empty {
			if due > now {
				continue
			}
			delete(sh.empty, t)
			if sh.nextLocked(t, sh.topics[t]) != 0 {
				leaves = append(leaves, t)
			}
		}
		sh.mu.Unlock()
		for _, t := range leaves {
			r.tell(t, raftfsm.Leave)
		}
	}
}

// Members returns the members that t has here. The slice never changes; callers must not change it.
func (r *Registry[M]) Members(t wire.Topic) []M {
	sh := r.shard(t)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	e := sh.topics[t]
	if e == nil {
		return nil
	}
	if e.snapshot == nil {
		e.snapshot = slices.Clone(e.members)
	}
	return e.snapshot
}

// HasRoom reports whether the tenant of a group may have another one here, if it may have most.
// Zero means any number.
func (r *Registry[M]) HasRoom(group wire.Topic, most int) bool {
	if most == 0 {
		return true
	}
	r.groups.mu.Lock()
	full := r.groups.of[group.Tenant] >= most
	r.groups.mu.Unlock()
	return !full || r.Count(group) > 0
}

// Count returns how many members t has here.
func (r *Registry[M]) Count(t wire.Topic) int {
	sh := r.shard(t)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if e := sh.topics[t]; e != nil {
		return len(e.members)
	}
	return 0
}

// Stats counts what a Registry holds.
type Stats struct{ Topics, Memberships int }

// Stats returns the present numbers.
func (r *Registry[M]) Stats() (st Stats) {
	if r == nil {
		return st // this node holds no ids at the moment
	}
	for i := range r.shards {
		sh := &r.shards[i]
		sh.mu.Lock()
		st.Topics += len(sh.topics)
		sh.mu.Unlock()
	}
	st.Memberships = int(r.count.Load())
	return st
}
