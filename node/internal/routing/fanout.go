package routing

import (
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
)

// fanout delivers messages to many sessions on this node. Messages are queued, so the lane's reader
// never waits.
//
// Messages to one address keep their order, and so do the publishes of one sender. Their queues take
// turns on a few goroutines that exist only while there is work.
type fanout struct {
	r       *Router
	workers int

	mu      sync.Mutex
	by      map[address]*fanoutQueue
	ready   []*fanoutQueue // have messages and no worker
	running int
	bytes   int

	// The search for the names of sessions without a receipt is limited, see addNames.
	searching   sync.Mutex
	searchTurn  time.Duration
	searchQuota int
}

// address is the target of a message to many.
type address struct {
	tenant, to string
	kind       wire.Kind
	publisher  uint64 // set instead of the others in the key of a publisher's queue
}

func addressOf(m *wire.Forward) address { return address{tenant: m.Tenant, to: m.To, kind: m.Kind} }

// queueOf returns the key of a message's queue.
func queueOf(m *wire.Forward) address {
	if published(m) {
		return address{publisher: m.Instance}
	}
	return addressOf(m)
}

// named reports whether sessions get the messages to a by joining or subscribing.
func (a address) named() bool { return a.kind == wire.ToGroup || a.kind == wire.ToTopic }

// prefix is what the recipients' ids begin with, for an address that is not named.
func (a address) prefix() string {
	if a.kind == wire.ToPrefix {
		return a.to
	}
	return ""
}

func (a address) group() wire.Topic {
	return wire.Topic{Tenant: a.tenant, Kind: wire.TopicGroup, Name: a.to}
}

type fanoutQueue struct {
	address  address
	messages []*fanoutMessage
	bytes    int
	served   int // bytes of the messages that have left it
}

const (
	fanoutBytes      = 64 << 20 // of all queues
	fanoutQueueBytes = 16 << 20 // of one address, beside a message of the largest size
	fanoutCost       = 512      // bytes that a message takes in addition to its payload
	fanoutYield      = 256      // number of sessions after which other goroutines may run

	// Messages that a group delivers in one turn, and their bytes. A session gets them together, so
	// they share one write.
	fanoutTurn      = 32
	fanoutTurnBytes = 48 << 10
)

func (f *fanout) open(r *Router) {
	f.r, f.workers, f.by = r, max(2, runtime.GOMAXPROCS(0)), map[address]*fanoutQueue{}
}

// fanoutMessage is a message to many on a node that has recipients. If the sender wants an outcome,
// this node adds up the receipts of the sessions and answers the sender's node. The answer leaves
// when all receipts have arrived, or shortly before the sender's node stops waiting.
type fanoutMessage struct {
	r           *Router
	multicast   *ownership.Multicast
	cork        *ownership.Cork // of the worker that gives the message to sessions, while it does
	incarnation *Incarnation
	address     address
	from        string // the sender and its instance; 0: any instance
	instance    uint64
	id          wire.MessageID
	bytes       int
	stored      bool   // see Router.ToFilters
	after       uint64 // see wire.Forward.After

	reply func(wire.Status) // nil: the sender wants no outcome
	ref   uint64            // identifies the message on the sender's node

	// tally adds up the sessions. It has one extra part until every session got the message. Its mu
	// also guards the fields after it.
	tally
	done      bool
	offered   int    // to so many recipients
	undecided bool   // the store did not tell whether some sessions may read the group
	timer     uint64 // ref of the entry in this node's inFlight table
}

// answerEarly is how much earlier than the sender's node this node stops waiting, so that the
// answer arrives in time.
const answerEarly = 100 * time.Millisecond

// receiveForMany queues a message to many for the sessions here. It does not block. If it returns
// None and the sender wants an outcome, reply is called once. via is the node that sent m, or 0 for this one.
func (r *Router) receiveForMany(m *wire.Forward, via wire.NodeID, reply func(wire.Status), cork *ownership.Cork) wire.Code {
	l := r.Incarnation()
	if l == nil || l.Number() != m.Incarnation {
		return wire.NotOwner
	}
	if !valid(m) {
		return wire.BadRequest
	}
	if published(m) && r.deliverDirectly(l, m, via, reply, cork) {
		return wire.None
	}
	f := &r.fanout
	a, queue := addressOf(m), queueOf(m)
	size := m.Bytes() + fanoutCost
	if !f.reserve(queue, size) {
		return wire.Overloaded
	}
	a.tenant, a.to = strings.Clone(a.tenant), strings.Clone(a.to)
	msg := &fanoutMessage{
		r: r, incarnation: l, address: a, from: strings.Clone(m.From), instance: m.Instance,
		id: wire.MessageID{Instance: m.Instance, Counter: m.Counter}, bytes: size, after: m.After,
	}
	left := time.Duration(m.LeftMS) * time.Millisecond
	if m.Epoch == wire.WholeSender {
		msg.instance = 0
	}
	if m.Ack != wire.AckNone && m.Ref != 0 {
		msg.reply, msg.ref, msg.open = reply, m.Ref, 1
		if left <= 0 || left > wire.MaxTimeout {
			left = wire.MaxTimeout
		}
		timer := r.awaitPart(msg, m, clock.Now()+left-min(left/8, answerEarly))
		if timer == nil {
			f.mu.Lock()
			f.bytes -= size
			f.mu.Unlock()
			f.r.stats.FanoutRefused.Add(1)
			return wire.Overloaded
		}
		msg.mu.Lock()
		msg.timer = timer.ref
		msg.mu.Unlock()
	}
	if msg.reply == nil && m.Ack != wire.AckNone {
		plain := *m
		plain.Ack = wire.AckNone
		m = &plain
	}
	if published(m) {
		msg.multicast = ownership.NewMulticast(unawaited(m), 0, msg)
	} else {
		msg.multicast, queue = ownership.NewMulticast(m, 0, msg), a // the only copy until sessions write the message
		if m.Epoch != wire.WholeSender {
			msg.multicast.ChosenAt = uint64(m.Epoch)
		}
	}
	msg.multicast.Via = via
	f.r.stats.FanoutArrived.Add(1)
	f.add(queue, msg)
	return wire.None
}

// reserve counts the bytes of a message, which is then copied without the lock. It returns false if
// there is no room.
func (f *fanout) reserve(queue address, size int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if q := f.by[queue]; f.bytes+size > fanoutBytes || q != nil && q.bytes >= fanoutQueueBytes+f.r.MaxPayload {
		f.r.stats.FanoutRefused.Add(1)
		return false
	}
	f.bytes += size
	return true
}

// has reports whether a queue has messages that not all sessions have got yet.
func (f *fanout) has(queue address) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.by[queue] != nil
}

// valid tells whether a session can have sent this message to many or to a service.
func valid(m *wire.Forward) bool {
	return m.Ack <= wire.AckClient && m.From != "" && m.Instance != 0 && m.Counter != 0
}

// add queues a message whose bytes are reserved.
func (f *fanout) add(queue address, m *fanoutMessage) {
	f.mu.Lock()
	defer f.mu.Unlock()
	q := f.by[queue]
	if q == nil {
		q = &fanoutQueue{address: queue}
		f.by[queue] = q
		f.ready = append(f.ready, q)
		f.startLocked()
	}
	place := q.placeLocked(m)
	if place < len(q.messages) {
		q.served -= m.bytes // so that AwaitFanout still waits for those that m passes
	}
	q.messages = slices.Insert(q.messages, place, m)
	q.bytes += m.bytes
}

// startLocked starts another worker if there are too few.
func (f *fanout) startLocked() {
	if f.running < f.workers && f.r.tasks.Go(f.work) {
		f.running++
	}
}

// FanoutBytes returns the size of the messages to many that wait for the sessions here.
func (r *Router) FanoutBytes() int {
	f := &r.fanout
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.bytes
}

// work gives each queue a turn until no queue is ready.
func (f *fanout) work() {
	f.mu.Lock()
	defer f.mu.Unlock()
	cork := corks.Get().(*ownership.Cork)
	defer corks.Put(cork)
	for len(f.ready) > 0 {
		q := f.ready[0]
		f.ready[0] = nil
		f.ready = f.ready[1:]
		f.mu.Unlock()
		bytes, rest := f.serve(q, cork)
		waits := rest != nil && f.r.tasks.Go(func() { f.finishTurn(q, bytes, rest) })
		f.mu.Lock()
		if !waits {
			f.endTurnLocked(q, bytes)
		}
	}
	f.ready = nil
	f.running--
}

// finishTurn runs the part of a turn that waits for the store. Only its own queue waits with it.
func (f *fanout) finishTurn(q *fanoutQueue, bytes int, rest func()) {
	rest()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.endTurnLocked(q, bytes)
	f.startLocked()
}

func (f *fanout) endTurnLocked(q *fanoutQueue, bytes int) {
	f.bytes -= bytes
	q.bytes -= bytes
	q.served += bytes
	if len(q.messages) > 0 {
		f.ready = append(f.ready, q)
	} else {
		delete(f.by, q.address)
	}
}

// recipients yields every session here that should get the message, until yield returns false.
func (m *fanoutMessage) recipients(yield func(Session) bool) {
	a := &m.address
	if a.named() {
		m.r.audienceOf(m.incarnation, *a).each(yield)
		return
	}
	l := m.r.Incarnation()
	if l == nil {
		return
	}
	l.sessions(a.tenant, a.prefix(), func(s Session) bool {
		skip := a.kind == wire.ToOthers && m.sentBy(s) || m.r.Rules.Blocks(s.Client(), m.from)
		return skip || yield(s)
	})
}

// sentBy tells whether a message to all others comes from this session.
func (m *fanoutMessage) sentBy(s Session) bool {
	c := s.Client()
	if m.instance == 0 {
		return c.ID == m.from || c.User() == m.from
	}
	sender := wire.Sender(c, s.ID().Instance)
	return c.ID == m.from && wire.MulticastSender(sender, wire.ToOthers, "") == m.instance
}

// Receipt takes the outcome of one session, for ownership.Receipt.
func (m *fanoutMessage) Receipt(client wire.ClientID, _ uint64, code wire.Code) {
	o := wire.Outcome{Code: code, Count: 1}
	switch code {
	case wire.Delivered:
	case ownership.CountedElsewhere:
		o = wire.Outcome{Code: wire.Delivered}
	case wire.Forbidden: // only its filter has matched, so it is no recipient
		m.mu.Lock()
		m.offered--
		m.mu.Unlock()
		o = wire.Outcome{Code: wire.Offline}
	default:
		o.Count, o.Missed = 0, wire.Missed{Count: 1, IDs: []string{client.ID}}
	}
	m.receipt(o)
}

func (m *fanoutMessage) receipt(o wire.Outcome) {
	if m.add(o) {
		m.answer()
	}
}

// Ended is called when the answer is due, or when the router ends.
func (m *fanoutMessage) Ended(uint64, wire.Outcome) { m.answer() }

// answer tells the sender's node once how many sessions were reached.
func (m *fanoutMessage) answer() {
	m.mu.Lock()
	first, done, open, found, sum, timer := !m.closed, m.done, m.open, m.offered > 0, m.sum, m.timer
	undecided := m.undecided
	m.closed = true
	m.mu.Unlock()
	if !first || m.reply == nil {
		return
	}
	m.r.inFlight.take(timer)
	st := wire.Status{Ref: m.ref, Code: wire.Delivered, Index: uint64(sum.Count)}
	switch {
	// the message is still queued or was delivered too slowly, so nobody knows which clients missed
	// it
	case !done:
		st.Code = wire.Timeout
	case undecided:
		st.Code = wire.Unavailable
	case !found:
		st.Code = wire.Offline
	default:
		missed := sum.Missed
		missed.Count += uint32(open)
		m.addNames(open, &missed)
		missed = missed.Fit()
		st.Missed, st.MissedIDs = missed.Count, missed.IDs
	}
	m.reply(st)
}

// Sessions without a receipt are not stored for each message. Their names are found by asking the
// sessions. To protect other messages, at most searchSessions are asked in each searchEvery. Beyond
// this limit the answer has numbers without names.
const (
	searchSessions = 1 << 17
	searchEvery    = 100 * time.Millisecond
)

// addNames adds some of the sessions that have given no receipt. open is their number.
func (m *fanoutMessage) addNames(open int, missed *wire.Missed) {
	if open <= 0 || len(missed.IDs) >= wire.MaxMissedIDs {
		return
	}
	f := &m.r.fanout
	f.searching.Lock()
	defer f.searching.Unlock()
	if now := clock.Now(); now-f.searchTurn >= searchEvery {
		f.searchTurn, f.searchQuota = now, searchSessions
	}
	m.recipients(func(s Session) bool {
		if f.searchQuota--; f.searchQuota < 0 {
			return false
		}
		if s.Awaits(m.id) {
			missed.AddNamed(s.Client().ID)
			open--
		}
		return open > 0 && len(missed.IDs) < wire.MaxMissedIDs
	})
}
