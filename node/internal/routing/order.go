package routing

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"

	"imroute/mesh/lane"
	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// Order keeps the messages of one session in order while their recipients move between nodes. After a recipient has
// moved, earlier messages may still be on the path to its old node. A later message must not overtake them while their
// outcome is unknown.
//
// Invariant: an Order has a record for every recipient whose path is not resolved. Its other records are only a cache.
// So a session that waits for each outcome needs only one record, however many recipients it has.
//
// An Order belongs to the session's read goroutine. The zero value is ready to use.
type Order struct {
	newest     *recipient            // the one that was added last
	recipients map[string]*recipient // those that were not settled when the next one was added
	last       *recipient            // the last result of find, because one message needs it several times
	limit      int                   // number of recipients before the resolved ones are removed
}

// recipient is an Order's knowledge of one recipient.
type recipient struct {
	id      string
	path    path          // path of the last messages
	context lane.Context  // common part of these messages in the lane
	route   raftfsm.Route // last known route from the table
	readAt  uint64        // one more than the applied index of that read; 0: route is not valid
	single  uint64        // one more than the applied index at which the id had no devices
}

// path is the way of the messages to a recipient under one epoch.
type path struct {
	epoch wire.Epoch
	node  wire.NodeID
	inc   wire.Incarnation
	lane  *lane.Session // lane of the last message; nil: the session is here
	seq   uint64        // number of the last message in the lane
	open  *atomic.Int64 // messages without an outcome that are in no retry queue; nil: none so far
	pair  pair          // set if lane is
}

// pair names a sender's instance and a recipient. Messages between the two keep their order.
type pair struct {
	instance   uint64
	tenant, to string
	returnedBy wire.Epoch // 0, except for the retry queue of returned messages: see queueKey
}

func pairOf(m *wire.Forward) pair { return pair{instance: m.Instance, tenant: m.Tenant, to: m.To} }

// ownPair is pairOf with its own memory, for an m that is valid only during the call.
func ownPair(m *wire.Forward) pair {
	return pair{instance: m.Instance, tenant: strings.Clone(m.Tenant), to: strings.Clone(m.To)}
}

// minKept is the size of a map below which resolved entries are not removed.
const minKept = 256

// find returns the recipient with this id, or nil.
func (o *Order) find(id string) *recipient {
	if o == nil {
		return nil
	}
	if o.last != nil && o.last.id == id {
		return o.last
	}
	rec := o.newest
	if rec != nil && rec.id != id {
		rec = o.recipients[id]
	}
	if rec != nil {
		o.last = rec
	}
	return rec
}

// lookup returns the recipient's route. It reads the table only if the table has changed since the
// last look-up.
func (rec *recipient) lookup(t Table, m *wire.Forward) (raftfsm.Route, bool) {
	c := wire.ClientID{Tenant: m.Tenant, ID: m.To}
	if rec == nil {
		return t.Lookup(c)
	}
	applied := t.Applied() // read first, so that a change during the look-up invalidates the result
	if rec.readAt == applied+1 {
		return rec.route, true
	}
	route, found := t.Lookup(c)
	if rec.readAt = 0; found {
		rec.route, rec.readAt = route, applied+1
		rec.route.Client = wire.ClientID{} // m owns this memory
	}
	return route, found
}

// unresolved returns the present path if the path has messages without an outcome and the next
// message would take another one. next is the epoch of the next message's route.
func (rec *recipient) unresolved(r *Router, next wire.Epoch) *path {
	if rec == nil || rec.path.epoch == next || rec.path.resolved(r) {
		return nil
	}
	old := rec.path
	return &old
}

// stillInLane returns a path for the messages that the lane may yet give back, or nil. The table can lag behind the
// owner's refusals, so a message that joins a retry queue waits for them even if the epoch seems unchanged. It does not
// wait for answers, which the recipient's handler can delay.
func (rec *recipient) stillInLane() *path {
	if rec == nil || !rec.path.inLane() {
		return nil
	}
	inLane := rec.path
	inLane.open = nil
	return &inLane
}

// use notes that messages to id take this route from now on. rec is the result of find. use returns
// nil without an Order.
func (o *Order) use(r *Router, rec *recipient, id string, route *raftfsm.Route) *recipient {
	if o == nil {
		return nil
	}
	if rec == nil {
		rec = o.add(r, id)
	}
	if rec.path.epoch != route.Epoch {
		rec.path = path{epoch: route.Epoch, node: route.Node, inc: route.Incarnation}
		rec.context, rec.single = lane.Context{}, 0
	}
	return rec
}

// add returns the record of a new recipient. That replaces the newest one if its path is settled. It must not ask
// resolved, which gives up on the messages in the lane to an ended incarnation.
func (o *Order) add(r *Router, id string) *recipient {
	if o.newest != nil && !o.newest.path.settled() {
		o.keep(r, o.newest)
		o.newest = nil
	}
	if o.newest == nil {
		o.newest = new(recipient)
	}
	*o.newest = recipient{id: strings.Clone(id)}
	o.last = o.newest
	return o.newest
}

func (o *Order) keep(r *Router, rec *recipient) {
	if o.recipients == nil {
		o.recipients, o.limit = map[string]*recipient{}, minKept
	} else if len(o.recipients) >= o.limit {
		o.forget(r)
	}
	o.recipients[rec.id] = rec
}

// forget removes the recipients without unresolved messages. A later message adds such a recipient
// again.
func (o *Order) forget(r *Router) {
	for id, rec := range o.recipients {
		if rec.path.resolved(r) {
			delete(o.recipients, id)
		}
	}
	o.limit = max(minKept, 2*len(o.recipients))
}

func (rec *recipient) common() *lane.Context {
	if rec == nil {
		return nil
	}
	return &rec.context
}

// follow counts f on this path until f has its outcome or joins a retry queue.
func (rec *recipient) follow(f *inFlight) {
	if rec == nil {
		return
	}
	if rec.path.open == nil {
		rec.path.open = new(atomic.Int64)
	}
	rec.path.open.Add(1)
	f.open.Store(rec.path.open)
}

// sent notes the position of the last message.
func (rec *recipient) sent(m *wire.Forward, l *lane.Session, seq uint64) {
	if rec == nil {
		return
	}
	if rec.path.lane, rec.path.seq = l, seq; l != nil && rec.path.pair.to == "" {
		rec.path.pair = pair{instance: m.Instance, tenant: strings.Clone(m.Tenant), to: rec.id}
	}
}

// awaitsOutcome tells whether a message on this path has no outcome and is in no retry queue.
func (p *path) awaitsOutcome() bool { return p.open != nil && p.open.Load() > 0 }

// inLane tells whether the lane may yet give back a message.
func (p *path) inLane() bool { return p.lane != nil && p.lane.Settled() < p.seq }

func (p *path) settled() bool { return !p.awaitsOutcome() && !p.inLane() }

// resolved tells whether every message on this path has its outcome or is in a retry queue.
//
// Messages in the lane to an ended incarnation count as resolved, because that node refuses them
// whenever they arrive. When the lane returns them, they must not follow later messages. The
// overtaken list enforces this.
func (p *path) resolved(r *Router) bool {
	if p.awaitsOutcome() {
		return false
	}
	if !p.inLane() {
		return true
	}
	if !r.incarnationOver(p.node, p.inc) {
		return false
	}
	r.overtaken.note(endedPath{p.pair, p.node, p.inc}, overtaking{p.lane, p.seq, everyLater})
	return true
}

// incarnationOver tells whether the table has ended this incarnation.
func (r *Router) incarnationOver(node wire.NodeID, inc wire.Incarnation) bool {
	current, live := r.Table.Incarnation(node)
	return current > inc || current == inc && !live || current == 0
}

// overtaken remembers which messages later ones may have passed. These are messages without ack
// that were in the lane to an incarnation when the incarnation ended. Later messages do not wait
// for them, because the node may be down for long. If the lane returns such a message, it must not
// be delivered after the later ones.
type overtaken struct {
	mu    sync.Mutex
	by    map[endedPath]overtaking
	limit int // number of entries in by before the settled ones are removed
}

type endedPath struct {
	pair
	node wire.NodeID
	inc  wire.Incarnation
}

// An overtaking matters until the lane has settled seq. Lanes are bounded. So the number of entries
// that are not settled never exceeds the number of messages in lanes.
type overtaking struct {
	lane    *lane.Session
	seq     uint64 // the last message in the lane that later ones may have passed
	counter uint64 // the sender's messages below this number may have been passed
}

// everyLater, as overtaking.counter, covers all messages of the sender: each later one may pass.
const everyLater = math.MaxUint64

func (o *overtaken) note(k endedPath, w overtaking) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.by == nil {
		o.by, o.limit = map[endedPath]overtaking{}, minKept
	}
	old := o.by[k]
	o.by[k] = overtaking{w.lane, max(w.seq, old.seq), max(w.counter, old.counter)}
	if len(o.by) > o.limit {
		for k, w := range o.by {
			if w.lane.Settled() >= w.seq {
				delete(o.by, k)
			}
		}
		o.limit = max(minKept, 2*len(o.by))
	}
}

// has tells whether a later message may have passed m, which lane l returns as its message seq.
func (o *overtaken) has(m *wire.Forward, l *lane.Session, seq uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	w, ok := o.by[endedPath{pairOf(m), l.Peer(), m.Incarnation}]
	return ok && w.lane == l && seq <= w.seq && m.Counter < w.counter
}
