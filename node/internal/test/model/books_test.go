package model

import (
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/leader"
	"imroute/node/internal/routing/ownership"
	"imroute/raftfsm"
)

// These are the parts of the program that the model runs. A state names each part by a small
// number. The result of every distinct call is stored.

// seatBook runs the real seats. A seat is copied before each call, so every state has its own.
type seatBook struct {
	without rule
	list    []ownership.Entry[sid] // the first one is empty
	ids     map[string]uint16
	memo    map[seatCall]seatAnswer
}

type seatFn uint8

const (
	seatBegin seatFn = iota
	seatLearn
	seatRevoke
	seatEnded
	seatForget
)

type seatCall struct {
	id       uint16
	fn       seatFn
	s        sid
	epoch    uint8
	inflight uint8 // of seatForget: the batch that was answered
}

type seatAnswer struct {
	id    uint16
	open  bool
	close uint8 // sessions to close
	wait  uint8 // set of sessions to wait for, including those to close
	epoch uint8
}

func newSeatBook(without rule) *seatBook {
	b := &seatBook{without: without, ids: map[string]uint16{}, memo: map[seatCall]seatAnswer{}}
	b.store(ownership.Entry[sid]{})
	return b
}

func (b *seatBook) do(c seatCall) seatAnswer {
	a, ok := b.memo[c]
	if !ok {
		a = b.call(c)
		b.memo[c] = a
	}
	return a
}

func (b *seatBook) call(c seatCall) (a seatAnswer) {
	seat := b.load(c.id)
	switch c.fn {
	case seatBegin:
		seat.Begin(c.s)
	case seatLearn:
		if b.without == ruleEndedClosesLower && !slices.Contains(seat.Pending, c.s) {
			return seatAnswer{id: c.id}
		}
		if b.without == ruleAnswersInOrder {
			seat.Highest = 0
		}
		open, closing := seat.Learn(c.s, wire.Epoch(c.epoch))
		a.open = open
		if b.without != ruleClosesLower {
			a.close = setOf(closing...)
		}
		a.wait = a.close
	case seatRevoke:
		if b.without == ruleRecordRefusal {
			c.inflight = 0
		}
		if s, was := seat.Revoke(wire.Epoch(c.epoch), uint64(c.inflight)); was {
			a.close = setOf(s)
		}
		a.wait = a.close
		if b.without != ruleWaitForClosing {
			a.wait |= setOf(seat.Closing...)
		}
	case seatEnded:
		a.epoch = uint8(seat.Ended(c.s))
	case seatForget:
		seat.Answered(uint64(c.inflight))
	}
	a.id = b.store(seat)
	return a
}

// load returns a copy that shares nothing with the stored seat.
func (b *seatBook) load(id uint16) ownership.Entry[sid] {
	c := b.list[id]
	c.Pending, c.Closing = slices.Clone(c.Pending), slices.Clone(c.Closing)
	if b.without == ruleUnregisterRevoked {
		c.Revoked = 0
	}
	if b.without == ruleWaitForClosing {
		c.Closing = nil
	}
	return c
}

func (b *seatBook) store(c ownership.Entry[sid]) uint16 {
	if c.Empty() {
		c = ownership.Entry[sid]{} // the node deletes the seat
	}
	key := fmt.Sprintf("%+v", c)
	id, ok := b.ids[key]
	if !ok {
		id = uint16(len(b.list))
		b.ids[key] = id
		b.list = append(b.list, c)
	}
	return id
}

func (b *seatBook) finds(id uint16, s sid, epoch uint8) bool {
	c := b.list[id]
	return epoch != 0 && c.Open == s && c.Epoch == wire.Epoch(epoch)
}

// An operation is one byte; 0 means none. A registration has bit 7 set, then the session and the
// epoch that it fenced. Any other operation unregisters an epoch.

func registerOp(s sid, fenced uint8) uint8 { return 0x80 | uint8(s)<<5 | fenced }

func isRegister(op uint8) bool { return op&0x80 != 0 }

func opSession(op uint8) sid { return sid(op >> 5 & 3) }

func opEpoch(op uint8) uint8 { return op & 0x1f }

func realOp(op uint8) raftfsm.Op {
	if isRegister(op) {
		return raftfsm.Op{Kind: raftfsm.Register, Client: client, Session: sessionID[opSession(op)], Fenced: wireEpoch(opEpoch(op))}
	}
	return raftfsm.Op{Kind: raftfsm.Unregister, Client: client, Epoch: wireEpoch(opEpoch(op))}
}

// An epoch is one byte: two bits of generation above three bits of counter.

func epochByte(e wire.Epoch) uint8 {
	if e.Generation() > 3 || e.Counter() > 7 {
		panic("the model's epochs are used up")
	}
	return uint8(e.Generation())<<3 | uint8(e.Counter())
}

func wireEpoch(e uint8) wire.Epoch { return wire.MakeEpoch(uint16(e>>3), uint64(e&7)) }

// sessionOf includes the changed attempts that command makes for ruleAttempts.
func sessionOf(s wire.SessionID) sid {
	if s.Instance == sessionID[3].Instance {
		return 3
	}
	return sid(s.Attempt % 8)
}

// vacancies returns the node's real vacancies. All of them are due.
func (x *nodeState) vacancies() ownership.Vacancies {
	v := ownership.Vacancies{}
	if x.vacant != 0 {
		v.Add(client, wire.Epoch(x.vacant), 0)
	}
	return v
}

func (b *seatBook) closing(id uint16) bool { return len(b.load(id).Closing) > 0 }

// add queues an operation, unless the incarnation is over. It returns false if the queue is full.
func (x *nodeState) add(op uint8) bool {
	if x.phase != living {
		return true
	}
	i := slices.Index(x.queue[:], 0)
	if i < 0 {
		return false
	}
	x.queue[i] = op
	return true
}

// takeBatch puts the queued operations in flight.
func (x *nodeState) takeBatch() {
	x.ops, x.queue = x.queue, [maxOps]uint8{}
	x.seq, x.inflight, x.told = x.seq+1, true, 0
}

// awaited returns the batch whose answer may still bring refused epochs, or 0.
func (x *nodeState) awaited() uint8 {
	if x.inflight && !x.early {
		return x.seq
	}
	return 0
}

// now is the time in every state. Times in a state are relative to now.
const now = 1000 * time.Second

func ago(n uint8) time.Duration { return now - time.Duration(n)*time.Second }

func (m *model) seconds(n uint8) time.Duration { return time.Duration(n) * time.Second }

func (m *model) holder(x *nodeState) *ownership.Lease {
	h := ownership.NewLease(m.seconds(m.cfg.length+m.cfg.longer), m.seconds(m.holderMargin()))
	if x.lease > 0 {
		h.Extend(now + m.seconds(x.lease))
	}
	return h
}

func (m *model) holderMargin() uint8 {
	if m.without == ruleHolderMargin || m.without == ruleMargin {
		return 0
	}
	return m.cfg.margin
}

func (m *model) grantorMargin() uint8 {
	if m.without == ruleGrantorMargin || m.without == ruleMargin {
		return 0
	}
	return m.cfg.margin
}

// grants makes the leader's real grants from its state. keepGrants writes them back.
func (m *model) grants(x *nodeState) *leader.Grants {
	g := leader.NewGrants(m.seconds(m.cfg.length), m.seconds(m.grantorMargin()))
	for n, s := range x.grants {
		if s.present {
			g.Nodes[nodeID(uint8(n))] = leader.Grant{Incarnation: wire.Incarnation(s.inc), Renewed: ago(s.age), Expiring: s.expiring}
		}
	}
	return g
}

func (m *model) keepGrants(x *nodeState, g *leader.Grants) {
	for n := range x.grants {
		e, ok := g.Nodes[nodeID(uint8(n))]
		if !ok {
			x.grants[n] = grantState{}
			continue
		}
		age := min((now-e.Renewed)/time.Second, time.Duration(m.oldest()))
		x.grants[n] = grantState{inc: uint8(e.Incarnation), age: uint8(age), expiring: e.Expiring, present: true}
	}
}

// oldest is the largest relevant age of a renewal.
func (m *model) oldest() uint8 { return m.cfg.length + m.cfg.margin + 1 }

// tableNode is a node as the real table has it.
func tableNode(n, inc uint8, live bool) raftfsm.Node {
	node := raftfsm.Node{ID: nodeID(n), Incarnation: wire.Incarnation(inc)}
	if live {
		node.State = raftfsm.Up
	}
	return node
}

func nodeID(n uint8) wire.NodeID { return wire.NodeID(n + 1) }

// members returns the nodes whose leases are followed, as the applied table has them.
func (m *model) members(t *tableState) []raftfsm.Node {
	out := make([]raftfsm.Node, 0, nodeCount)
	for n, s := range t.nodes {
		if m.cfg.renews&(1<<n) == 0 {
			continue
		}
		out = append(out, tableNode(uint8(n), s.inc, s.live))
	}
	return out
}
