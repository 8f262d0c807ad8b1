package model

import (
	"fmt"
	"math/bits"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// This file has the state of a world. The program's own functions make the decisions.
//
// The model adds the order in which packages ownership and leader call them, and a Raft whose elections and
// replications are single steps. Messages arrive late, twice or never. Clocks drift, and nodes
// crash.

const (
	nodeCount    = 3
	sessionCount = 3
	window       = 6 // most entries that some node has not applied yet
	maxOps       = 4 // most operations of a batch
	lives        = 3 // most incarnations of a node
	renewalSlots = 2 // most renewals of a node that are in flight
)

// sid is a session: 1 to 3, 0 for none. Sessions 1 and 2 are attempts of one SDK instance, 3 is
// another instance.
type sid uint8

var (
	client    = wire.ClientID{ID: "alice"}
	sessionID = [...]wire.SessionID{1: {Instance: 1, Attempt: 1}, 2: {Instance: 1, Attempt: 2}, 3: {Instance: 2, Attempt: 1}}
)

// world is one state. It is comparable and holds no pointers: entries, tables and seats are
// numbers that logBook and seatBook give. Times are relative to the clock of their node.
type world struct {
	base     uint16 // the table that every node has applied
	late     uint16 // a command without a waiting caller that may still enter the log
	baseTerm uint8  // of the last entry in base
	elected  uint8  // the highest term that ever had a leader
	nodes    [nodeCount]nodeState
	sess     [sessionCount]sessState
	// by the asking session; the last one is a kick or a late copy
	revokes [sessionCount + 1]revokeState
	left    budget
	notice  noticeState

	owned     bool  // the id had a row at some time
	delivered uint8 // the highest epoch under which a session could be delivered to
}

// budget is the remaining number of each fault.
type budget struct {
	crashes, elections, lates, lateRevokes, disconnects, expiries, kicks      uint8
	reasks, renewals, losses, ends, stops, leaves, removes, recovers, notices uint8

	clones uint8 // steps of a second process of a node
}

type nodeState struct {
	// Raft
	log           [window]uint16 // entries after base
	last, applied uint8          // how many of the entries the node has, and has applied
	term, leads   uint8          // leads: the term that the node believes it leads; 0: none
	ready         bool           // its barrier was applied, and it has grants
	grants        [nodeCount]grantState
	round         roundState
	next          uint8 // renewals that wait for the next round, as a set
	decided       decision
	phase         phase
	boot, inc     uint8
	seq           uint8 // of the last batch taken
	inflight      bool
	ops, queue    [maxOps]uint8
	results       [maxOps]opAnswer
	told          uint8 // completed steps of Life.answered, plus one; 0: no answer yet
	refused       bool  // proposer.refused names the client
	seat          uint16
	lease         uint8 // remaining time of the lease
	leaseOf       uint8 // the incarnation that has the lease
	renew         [renewalSlots]renewState
	clock         uint8 // lead over the slowest clock
	// the epoch whose row is left to the next owner, and the one that Life.vacate found due
	vacant, due uint8
	lost        bool  // in worlds without time: its incarnation was expired, so its lease is over
	stopping    uint8 // Node.shutdown: 1 sessions are being closed, 2 NodeDown was proposed
	// Node.leave: 1 drained, 2 accepts no more logins, 3 its removal was proposed
	leaving uint8
	// without ruleBatchTold: the batch counts as answered before its sessions have their answers
	early bool
}

type phase uint8

const (
	crashed phase = iota
	rising        // proposes its NodeUp
	living        // has an incarnation
	ending        // from the end of the life's context to the close of its last session
)

type grantState struct {
	inc, age          uint8
	expiring, present bool
}

// decision is a NodeExpire that was decided and not proposed yet.
type decision struct{ node, inc, term uint8 }

type roundState struct {
	on            bool
	yes, who      uint8 // sets: voters that confirmed, and renewals that wait
	answers       uint8 // voters whose confirmation is in flight
	electedBefore uint8
}

type renewState struct {
	stage          renewStage
	inc            uint8
	sent, received uint8 // age, by the clocks of the node and of the leader
	leader, term   uint8
	electedBefore  uint8 // when it was received
	_              uint8
}

// renewal returns the renewal with the number k, which belongs to node k%nodeCount.
func (w *world) renewal(k uint8) *renewState { return &w.nodes[k%nodeCount].renew[k/nodeCount] }

const renewalCount uint8 = nodeCount * renewalSlots

type renewStage uint8

const (
	noRenewal renewStage = iota
	renewSent
	renewReceived
	renewConfirmed
	renewGranted
	renewRefused
)

// opAnswer is the state machine's answer to one operation, and the result of Seat.Learn.
type opAnswer struct {
	code, epoch, node, inc uint8
	open                   bool
	close                  uint8 // set of sessions
}

type sessState struct {
	stage  stage
	gate   gate
	opened bool // Session.Open came before Close, so the writer may write messages
	inc    uint8
	epoch  uint8 // under which it was opened
}

// stage is the progress of a login.
type stage uint8

const (
	absent stage = iota
	registering
	fencing
	welcomed
	turnedAway // told why
)

// gate is the gateway's side of a session.
type gate uint8

const (
	gateOutside gate = iota
	gateInside
	gateClosing // Close was called, but the writer may still be writing
	gateJoined  // Fenced is closed
	gateGone    // Backend.Closed was called
)

type revokeState struct {
	stage            revokeStage
	node, inc, epoch uint8
	wait             uint8 // set of sessions that the handler waits for
	kick             bool  // no registration follows
}

type revokeStage uint8

const (
	noRevoke revokeStage = iota
	revokeAsked
	revokeWaits
	revokeAnswered
)

// config is one world: its nodes and sessions, and the events that may happen.
type config struct {
	name       string
	place      [sessionCount]uint8 // the node of each session
	registered bool                // session 1 is open at the start
	only       uint8               // sessions that take part, as a set; 0: all
	leader     uint8
	elect      [][2]uint8 // pairs of candidate and voter that may elect; nil: all pairs
	cut        uint8      // two nodes that cannot reach each other, as a set
	// with leases and clocks; otherwise a node has a lease exactly while its incarnation lives
	timed bool
	// with elections and replication; otherwise every node applies an entry at the proposal
	raft    bool
	deaf    uint8 // set of holders that no Revoke reaches
	moves   bool  // every takeover registers in time, so the id always has a row
	slow    bool  // other steps may come between the two halves of Life.vacate
	guests  bool  // a process that is announced as gone has left guests
	reject  bool  // a second login is refused
	longer  uint8 // how much longer a node's own lease is than the leader's
	renews  uint8 // set of nodes whose leases are followed
	overlap bool  // a node sends a renewal while another is in flight
	length  uint8
	margin  uint8
	spread  uint8 // largest distance between two clocks
	budget  budget
	begin   []action // first steps, for a violation that needs many steps
	limit   int      // states
}

// model explores one configuration under one set of rules.
type model struct {
	cfg     config
	without rule
	book    *seatBook
	first   uint16 // the table at the start
	logs    *logBook

	emit      func(by action, next *world) // next is valid during the call
	scratch   world
	violation string
}

// try makes a step in a copy of the state, and emits the copy if the step is possible.
func (m *model) try(w *world, by action, step func(w *world) bool) bool {
	m.scratch = *w
	ok := step(&m.scratch)
	if ok {
		m.emit(by, &m.scratch)
	}
	return ok
}

// action names a step, for the trace.
type action struct{ kind, a, b, c uint8 }

func (m *model) broken(format string, args ...any) {
	if m.violation == "" {
		m.violation = fmt.Sprintf(format, args...)
	}
}

func (m *model) start() world {
	var w world
	w.left = m.cfg.budget
	w.elected = 1
	path := []entry{{kind: raftfsm.KindInit, reject: m.cfg.reject}}
	for n := range uint8(nodeCount) {
		path = append(path, entry{kind: raftfsm.KindNodeJoin, node: n}, entry{kind: raftfsm.KindNodeUp, node: n, boot: 1, term: 1})
	}
	w.baseTerm = 1
	for n := range w.nodes {
		x := &w.nodes[n]
		x.term, x.phase, x.boot, x.inc = 1, living, 1, 1
		if m.cfg.timed {
			x.lease, x.leaseOf = m.cfg.length-m.cfg.margin, 1
		}
	}
	l := &w.nodes[m.cfg.leader]
	l.leads, l.ready = 1, true
	for n := range l.grants {
		if m.cfg.renews&(1<<n) != 0 {
			l.grants[n] = grantState{inc: 1, present: true}
		}
	}
	if m.cfg.registered {
		at := m.cfg.place[0]
		path = append(path, entry{kind: raftfsm.KindBatch, node: at, inc: 1, seq: 1, term: 1, ops: [maxOps]uint8{registerOp(1, 0)}})
		x := &w.nodes[at]
		x.seq = 1
		x.seat = m.book.do(seatCall{id: x.seat, fn: seatBegin, s: 1}).id
		x.seat = m.book.do(seatCall{id: x.seat, fn: seatLearn, s: 1, epoch: 1}).id
		w.sess[0] = sessState{stage: welcomed, gate: gateInside, opened: true, inc: 1, epoch: 1}
	}
	for _, e := range path {
		w.base = m.logs.apply(w.base, m.logs.intern(e))
	}
	m.first = w.base
	w.delivered = m.highestDelivered(&w)
	return w
}

// holds tells whether a node has a lease now.
func (m *model) holds(w *world, n uint8) bool {
	x := &w.nodes[n]
	if m.cfg.timed {
		h := m.holder(x)
		return h.Holds(now)
	}
	return x.phase == living && !x.lost
}

// mayBeDeliveredTo tells whether a session's writer may write a message now.
func (m *model) mayBeDeliveredTo(w *world, s sid) bool {
	z := &w.sess[s-1]
	return z.opened && (z.gate == gateInside || z.gate == gateClosing) && w.nodes[m.cfg.place[s-1]].phase != crashed && m.holds(w, m.cfg.place[s-1])
}

func (m *model) highestDelivered(w *world) (epoch uint8) {
	for s := sid(1); s <= sessionCount; s++ {
		if m.mayBeDeliveredTo(w, s) {
			epoch = max(epoch, w.sess[s-1].epoch)
		}
	}
	return epoch
}

// check looks for violations that no state may have.
func (m *model) check(w *world) {
	t := m.committed(w)
	if t.wrong != "" {
		m.broken("%s", t.wrong)
	}
	m.checkNotice(w)
	if m.cfg.moves && w.owned && !t.row.live {
		m.broken("a client that only moves has no route")
	}
	w.owned = w.owned || t.row.live
	var who sid
	for s := sid(1); s <= sessionCount; s++ {
		if !m.mayBeDeliveredTo(w, s) {
			continue
		}
		z, n := &w.sess[s-1], m.cfg.place[s-1]
		if who != 0 {
			m.broken("G2: sessions %d and %d may be delivered to at the same time", who, s)
		}
		who = s
		switch {
		case !t.row.live:
			m.broken("session %d may be delivered to under epoch %d, but the client has no owner in the table", s, z.epoch)
		case t.row.node != n || t.row.inc != z.inc:
			m.broken("session %d may be delivered to under epoch %d, but the table passed the client on to %s at epoch %d", s, z.epoch, nodeName(t.row.node), t.row.epoch)
		case t.row.epoch < z.epoch:
			m.broken("session %d may be delivered to under epoch %d, but the table says %d", s, z.epoch, t.row.epoch)
		}
		if z.epoch < w.delivered {
			m.broken("epochs go backwards: session %d may be delivered to under %d after %d", s, z.epoch, w.delivered)
		}
	}
	w.delivered = max(w.delivered, m.highestDelivered(w))
	if m.cfg.timed {
		for n := range w.nodes {
			x := &w.nodes[n]
			switch {
			case x.lease == 0 || x.phase != living:
			case x.leaseOf != x.inc:
				m.broken("%s lives in incarnation %d with a lease that was granted to incarnation %d", nodeName(uint8(n)), x.inc, x.leaseOf)
			case t.nodes[n].inc != x.inc || !t.nodes[n].live:
				m.broken("%s holds a lease of incarnation %d, which has ended in the table", nodeName(uint8(n)), x.inc)
			}
		}
	}
}

// checkRest looks for violations in a state that no step follows: clients that wait for ever, and
// rows that differ from the sessions.
func (m *model) checkRest(w *world) {
	t := m.committed(w)
	owner := sid(0)
	for s := sid(1); s <= sessionCount; s++ {
		z, n := &w.sess[s-1], m.cfg.place[s-1]
		switch {
		case z.gate == gateOutside || z.gate == gateGone:
		case z.gate != gateInside:
			m.broken("stuck: session %d never ends closing", s)
		case z.stage != welcomed:
			m.broken("stuck: session %d is connected and waits for its registration for ever", s)
		case !t.row.live || t.row.node != n || t.row.inc != z.inc || t.row.epoch != z.epoch:
			m.broken("stuck: session %d was welcomed under epoch %d and is connected, but the table does not name it", s, z.epoch)
		case !m.book.finds(w.nodes[n].seat, s, z.epoch):
			m.broken("stuck: session %d is connected under epoch %d, but its node does not find it", s, z.epoch)
		default:
			owner = s
		}
	}
	if t.row.live && owner == 0 && w.nodes[t.row.node].phase == living && w.nodes[t.row.node].inc == t.row.inc {
		m.broken("stuck: the table names %s at epoch %d for ever, but the session does not exist", nodeName(t.row.node), t.row.epoch)
	}
}

func nodeName(n uint8) string { return string(rune('A' + n)) }

func setOf(all ...sid) (set uint8) {
	for _, s := range all {
		set |= 1 << s
	}
	return set
}

func count(set uint8) int { return bits.OnesCount8(set) }
