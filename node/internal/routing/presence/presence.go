// Package presence tells holders which clients are online, and who is in a group.
//
// A holder watches ids, or the list of its friends. The holder first gets the state of each id, and
// then every change, on whichever node the id is. All states come from this node's copy of the
// table, so watching costs the cluster nothing.
//
// An event of the table only names the id to check. The holder gets the state that the table has at
// that moment. So lost events and slow holders can skip states in between, but never the last one.
//
// The table knows which nodes have members of a group, and only those nodes know the members. So
// the node of a watcher opens a stream to each of them. There it hears of every session that joins
// or leaves, and merges them into one list of users. A new stream begins with all sessions, so
// whatever was lost comes again. Changes are collected for a moment: a thousand arrivals are a few
// frames for each watcher. Groups without watchers cost nothing.
//
// The package does not decide who may watch whom.
package presence

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// Config has the settings of a Presence. All fields except Friends, Blocks and LastSeen are required.
type Config struct {
	Table Table
	// Events are those of Table, from before the first watch on. Run closes them.
	Events *raftfsm.Subscription
	Quorum Quorum
	Owner  Owner
	// Open opens a stream to an incarnation of a node, which calls Tell there.
	Open func(ctx context.Context, to raftfsm.Holder) (net.Conn, error)
	// Friends returns the clients that a client sees when it watches its friends. Nil: clients
	// cannot watch friends.
	Friends FriendSource
	Log     *slog.Logger
	// Blocks hides users from watchers. Events must include BlocksChanged then.
	Blocks Blocks
	// LastSeen is nil if the operator has not asked for these times.
	LastSeen LastSeen

	Now func() time.Time // the cluster's time; nil: the machine's
}

// Table is the part of the state machine that holds the routes of online clients, and the nodes
// with members of a group.
type Table interface {
	Lookup(wire.ClientID) (raftfsm.Route, bool)
	Devices(user wire.ClientID, buf []raftfsm.Device) []raftfsm.Device
	Holders(group wire.Topic, buf []raftfsm.Holder) []raftfsm.Holder
	NameOf(wire.NodeID) string
}

// Quorum reaches the leader; *quorum.Client implements it.
type Quorum interface {
	// Refresh returns once Table holds every change acknowledged before the call.
	Refresh(context.Context) error
}

// Owner asks the owners of ids; *ownership.Owner implements it.
type Owner interface {
	// Ages returns the age of each session, and 0 where the age is unknown.
	Ages(ctx context.Context, of []raftfsm.Route) []time.Duration
}

// LastSeen knows when users were last connected; *lastseen.Tracker implements it.
type LastSeen interface {
	LastSeen(ctx context.Context, users []wire.ClientID) map[wire.ClientID]int64
}

// Presence tells the holders on this node which clients are online. All methods are safe for
// concurrent use.
//
// Lock order: a shard, then Presence or a Watcher, then the holder.
type Presence struct {
	cfg    Config
	ctx    context.Context
	work   work.Group // of the watchers' queues
	shards [shardCount]shard
	rooms  rooms

	mu sync.Mutex
	// ids whose last state did not fit into a holder's queue
	late map[*Watcher]map[wire.ClientID]struct{}
	wake chan struct{} // capacity 1: late has entries

	friendsFail atomic.Bool // the last call of the friend source failed
	stats       Stats
}

const (
	shardCount = 64

	// retryEvery is the time between two attempts to give a state to a full holder, and between two
	// frames about a group.
	retryEvery = 50 * time.Millisecond
)

type shard struct {
	mu sync.Mutex
	by map[wire.ClientID]*sighting
}

// sighting is a watched id. The id is fixed, and the mu of its shard guards the rest.
type sighting struct {
	id wire.ClientID
	state
	lastSeen int64 // in milliseconds since 1970; 0: unknown

	by watcherSet
	// the watchers whom the user blocks, with the last epoch that they got
	hidden map[*Watcher]wire.Epoch
	// the watchers whose block has ended, until they have the state
	unblocked map[*Watcher]struct{}
}

// state is the state of an id, as holders get it.
type state struct {
	online bool
	node   wire.NodeID
	epoch  wire.Epoch // the highest epoch that any holder got: it never falls
	// when the session of that epoch began, in milliseconds since 1970; 0: unknown
	since int64
}

// New returns a Presence whose work ends with ctx.
func New(ctx context.Context, cfg Config) *Presence {
	p := &Presence{cfg: cfg, ctx: ctx, late: map[*Watcher]map[wire.ClientID]struct{}{}, wake: make(chan struct{}, 1)}
	p.rooms.by, p.rooms.links, p.rooms.changed = map[wire.Topic]*room{}, map[raftfsm.Holder]*link{}, map[*room]struct{}{}
	for i := range p.shards {
		p.shards[i].by = map[wire.ClientID]*sighting{}
	}
	return p
}

// Run follows the table until the context of New ends. Then it waits for the requests of watchers.
func (p *Presence) Run() {
	defer p.cfg.Events.Close()
	defer p.work.Wait()
	var retry <-chan time.Time
	for {
		select {
		case e := <-p.cfg.Events.C:
			if e.Kind != raftfsm.RouteSet && e.Kind != raftfsm.RouteGone {
				p.sawGroup(&e)
			}
			if p.stats.Watched.Load() > 0 {
				p.saw(&e)
			}
		case <-p.wake:
			if retry == nil {
				retry = time.After(retryEvery)
			}
		case <-retry:
			retry = nil
			p.catchUp()
			p.tellRooms()
		case <-p.ctx.Done():
			return
		}
	}
}

// Stats counts what a Presence does.
type Stats struct {
	Watched atomic.Int64 // ids that holders on this node watch now
	Told    atomic.Int64 // states told so far
	Delayed atomic.Int64 // states that had to wait for a full holder so far
}

// Stats returns the counters, which go on counting.
func (p *Presence) Stats() *Stats { return &p.stats }

func (p *Presence) shard(id wire.ClientID) *shard {
	return &p.shards[id.HashID()%shardCount]
}

// newest returns the newest session of id. An id without a device represents all devices of the
// user.
func (p *Presence) newest(id wire.ClientID) (r raftfsm.Route, online bool) {
	if strings.IndexByte(id.ID, '/') >= 0 {
		return p.cfg.Table.Lookup(id)
	}
	for _, d := range p.cfg.Table.Devices(id, nil) {
		if d.Epoch > r.Epoch {
			r, online = d.Route, true
		}
	}
	return r, online
}

// lookLocked reads the state of an id from the table. It returns false if the state is unchanged.
// since is the start time for a session that was not seen before.
func (p *Presence) lookLocked(s *sighting, since int64) (changed bool) {
	next := state{epoch: s.epoch}
	if r, online := p.newest(s.id); online {
		next = state{online: true, node: r.Node, epoch: s.epoch, since: s.since}
		// otherwise the newest device has left, and an older one is still connected
		if r.Epoch > s.epoch {
			next.epoch, next.since = r.Epoch, since
		}
	}
	if s.online && !next.online {
		p.sawLeaveLocked(s)
	}
	changed = next != s.state
	s.state = next
	return changed
}

// lookAgainLocked tells all watchers of an id if its state has changed. The id was watched all the
// time, so a new session has just begun. With blocksToo, it also checks each watcher for a block
// that has begun or ended.
func (p *Presence) lookAgainLocked(s *sighting, blocksToo bool) {
	before := s.state
	if p.lookLocked(s, walltime.Read(p.cfg.Now).UnixMilli()) || blocksToo {
		for _, w := range s.by.all {
			p.showLocked(w, s, before)
		}
	}
}

// saw checks the ids that an event of the table concerns.
func (p *Presence) saw(e *raftfsm.Event) {
	switch e.Kind {
	case raftfsm.RouteSet, raftfsm.RouteGone:
		p.lookAgain(e.Route.Client)
		if user := e.Route.Client.User(); user != e.Route.Client.ID {
			p.lookAgain(wire.ClientID{Tenant: e.Route.Client.Tenant, ID: user})
		}
	case raftfsm.BlocksChanged:
		p.sawBlocks(e.Route.Client)
	case raftfsm.IncarnationEnded:
		p.sweep(func(s *sighting) bool { return s.online && s.node == e.Route.Node })
	case raftfsm.Resync: // events were lost
		p.sweep(func(*sighting) bool { return true })
	}
}

func (p *Presence) lookAgain(id wire.ClientID) {
	sh := p.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if s := sh.by[id]; s != nil {
		p.lookAgainLocked(s, true)
	}
}

// sweep checks every watched id for which is returns true.
func (p *Presence) sweep(is func(*sighting) bool) {
	for i := range p.shards {
		sh := &p.shards[i]
		sh.mu.Lock()
		for _, s := range sh.by {
			if is(s) {
				p.lookAgainLocked(s, true)
			}
		}
		sh.mu.Unlock()
	}
}

// tellLocked gives a watcher the state of an id, now or as soon as there is room.
func (p *Presence) tellLocked(w *Watcher, s *sighting) {
	if !w.late.Load() && p.sendLocked(w, s) {
		return
	}
	p.stats.Delayed.Add(1)
	p.mu.Lock()
	if p.late[w] == nil {
		p.late[w] = map[wire.ClientID]struct{}{}
	}
	p.late[w][s.id] = struct{}{}
	w.late.Store(true)
	p.mu.Unlock()
	work.Wake(p.wake)
}

// stateFrames are reused, because each state would otherwise put a new one on the heap.
var stateFrames = sync.Pool{New: func() any { return new(wire.Frame) }}

// sendLocked returns false if the holder has no room.
func (p *Presence) sendLocked(w *Watcher, s *sighting) bool {
	f := stateFrames.Get().(*wire.Frame)
	defer stateFrames.Put(f)
	*f = wire.Frame{Type: wire.TypePresence, Client: s.id.ID, To: w.listOf(s), Epoch: s.epoch}
	if epoch, hidden := s.hidden[w]; hidden {
		f.Epoch = epoch
	} else if s.online {
		f.Online, f.Node, f.Since = 1, p.cfg.Table.NameOf(s.node), uint64(s.since)
	} else {
		f.LastSeen = uint64(s.lastSeen)
	}
	if _, unblocked := s.unblocked[w]; unblocked && f.Online != 0 {
		f.First = 1 // clients would drop an online state whose epoch they have seen offline
	}
	if !w.holder.Presence(f) {
		return false
	}
	delete(s.unblocked, w)
	p.stats.Told.Add(1)
	return true
}

// catchUp gives watchers the states that did not fit before.
func (p *Presence) catchUp() {
	p.mu.Lock()
	late := make([]*Watcher, 0, len(p.late))
	for w := range p.late {
		late = append(late, w)
	}
	p.mu.Unlock()
	for _, w := range late {
		for {
			id, ok := p.nextLate(w)
			if !ok {
				break
			}
			if !p.tellLate(w, id) {
				work.Wake(p.wake)
				break
			}
		}
	}
}

// nextLate returns an id whose state w still lacks. If there is none, w is no longer late.
func (p *Presence) nextLate(w *Watcher) (wire.ClientID, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id := range p.late[w] {
		return id, true
	}
	delete(p.late, w)
	w.late.Store(false)
	return wire.ClientID{}, false
}

// tellLate returns false if the holder still has no room.
func (p *Presence) tellLate(w *Watcher, id wire.ClientID) bool {
	sh := p.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if s := sh.by[id]; s != nil && w.watches(s) && !p.sendLocked(w, s) {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.late[w], id)
	return true
}
