package model

import (
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
)

// These are the steps of incarnations, leaders, leases and clocks. Packages ownership, lead and quorum
// make them in the same order.

func (m *model) lifeSteps(w *world) (progress bool) {
	try := func(a action, step func(w *world) bool) bool { return m.try(w, a, step) }
	for n := range uint8(nodeCount) {
		a := func(kind uint8) action { return action{kind, n, 0, 0} }
		must := func(kind uint8, step func(w *world, n uint8) bool) {
			if try(a(kind), func(w *world) bool { return step(w, n) }) {
				progress = true
			}
		}
		may := func(kind uint8, step func(w *world, n uint8) bool) {
			try(a(kind), func(w *world) bool { return step(w, n) })
		}
		must(actEnd, m.watchEnd)
		must(actOver, m.lifeOver)
		must(actRestart, m.restart)
		must(actUp, m.up)
		may(actCrash, m.crash)
		if m.cfg.deaf&(1<<n) != 0 { // otherwise its former clients would wait for ever
			must(actExpireNow, m.expireNow)
		} else if m.cfg.deaf == 0 {
			may(actExpireNow, m.expireNow)
		}
		may(actGiveUp, m.endItself)
		may(actStop, m.stop)
		must(actGone, m.gone)
		may(actDownLate, m.downLate)
		must(actLeaveClose, m.leaveClose)
		may(actRecover, m.recover)
		if m.cfg.budget.notices > 0 {
			may(actAnnounce, m.announce)
			may(actResign, m.resign)
			must(actDrop, m.dropFormer)
			must(actGuestsEnd, m.guestsEnd)
			may(actProven, m.expireProven)
		}
		if m.cfg.budget.clones > 0 {
			may(actCloneUp, m.cloneUp)
			may(actCloneAnswers, m.cloneAnswers)
		}
		if m.cfg.raft {
			must(actServe, m.serve)
		}
		if m.cfg.timed {
			may(actTick, m.tick)
			m.renewalSteps(w, n)
			if m.cfg.overlap {
				m.renewalSteps(w, n+nodeCount)
			}
			may(actRound, m.startRound)
			may(actMark, m.mark)
			may(actExpire, m.proposeExpire)
		}
		for x := range uint8(nodeCount) {
			for _, s := range []struct {
				kind uint8
				step func(w *world, n, x uint8) bool
			}{{actDown, m.down}, {actDrain, m.drain}, {actLeave, m.leave}, {actRemove, m.remove}} {
				if try(action{s.kind, n, x, 0}, func(w *world) bool { return s.step(w, n, x) }) && (s.kind == actDown || s.kind == actLeave) {
					progress = true
				}
			}
			if try(action{actProposeUp, n, x, 0}, func(w *world) bool { return m.proposeUp(w, n, x) }) {
				progress = true
			}
			if !m.cfg.raft {
				continue
			}
			if try(action{actReplicate, n, x, 0}, func(w *world) bool { return m.replicate(w, n, x) }) {
				progress = true
			}
			try(action{actElect, n, x, 0}, func(w *world) bool {
				if w.left.elections == 0 || m.cfg.elect != nil && !slices.Contains(m.cfg.elect, [2]uint8{n, x}) {
					return false
				}
				w.left.elections--
				return m.elect(w, n, x)
			})
			if m.cfg.timed {
				try(action{actAsk, n, x, 0}, func(w *world) bool { return m.ask(w, n, x) })
				try(action{actConfirm, n, x, 0}, func(w *world) bool { return m.confirm(w, n, x) })
			}
		}
	}
	return progress
}

// renewalSteps tries the steps of renewal k.
func (m *model) renewalSteps(w *world, k uint8) {
	n, slot := k%nodeCount, k/nodeCount
	m.try(w, action{actSend, n, 0, slot}, func(w *world) bool { return m.sendRenewal(w, k) })
	m.try(w, action{actNote, n, 0, slot}, func(w *world) bool { return m.note(w, k) })
	m.try(w, action{actDecide, n, 0, slot}, func(w *world) bool { return m.decide(w, k) })
	m.try(w, action{actReply, n, 0, slot}, func(w *world) bool { return m.takeReply(w, k) })
	m.try(w, action{actLose, n, 0, slot}, func(w *world) bool { return m.giveUpRenewal(w, k) })
	for x := range uint8(nodeCount) {
		m.try(w, action{actReceive, n, x, slot}, func(w *world) bool { return m.receive(w, k, x) })
	}
}

// watchEnd ends a life because the node's own table says that the incarnation is over.
func (m *model) watchEnd(w *world, n uint8) bool {
	x := &w.nodes[n]
	t := m.applied(w, n).nodes[n]
	if x.phase != living || !t.removed && (t.inc == x.inc && t.live || t.inc < x.inc) {
		return false
	}
	m.endLife(w, n)
	return true
}

// endLife is Owner.liveOnce after the life has ended: it drops the lease and closes all sessions.
func (m *model) endLife(w *world, n uint8) {
	x := &w.nodes[n]
	x.phase = ending
	if m.without != ruleDropLease {
		x.lease = 0
	}
	for s := sid(1); s <= sessionCount; s++ {
		if m.cfg.place[s-1] == n {
			m.close(w, s)
		}
	}
}

// endItself ends a life for another reason, while its lease still holds.
func (m *model) endItself(w *world, n uint8) bool {
	if w.left.ends == 0 || w.nodes[n].phase != living || m.cfg.renews&(1<<n) == 0 {
		return false
	}
	w.left.ends--
	m.endLife(w, n)
	return true
}

// lifeOver follows when all sessions are fenced and all goroutines of the life have ended. It
// raises the boot counter.
func (m *model) lifeOver(w *world, n uint8) bool {
	x := &w.nodes[n]
	if x.phase != ending || x.told != 0 || x.boot == lives {
		return false
	}
	for s := sid(1); s <= sessionCount; s++ {
		z := &w.sess[s-1]
		if m.cfg.place[s-1] != n || z.gate == gateOutside || z.gate == gateGone {
			continue
		}
		if z.gate == gateJoined {
			z.gate = gateGone
		} else if m.without != ruleCloseBeforeBoot {
			return false
		}
	}
	if m.without != ruleAwaitRenewals {
		m.loseRenewals(w, n)
	}
	if x.stopping != 0 || m.applied(w, n).nodes[n].removed { // no further life
		m.dies(w, n)
		return true
	}
	m.rise(x)
	if m.without != ruleDropLease && m.without != ruleDropLeaseLast {
		x.lease, x.leaseOf = 0, 0
	}
	return true
}

// rise makes a process without an incarnation, which proposes its NodeUp.
func (m *model) rise(x *nodeState) {
	x.phase, x.inc = rising, 0
	x.boot++
	x.vacant, x.due, x.lost, x.stopping, x.leaving = 0, 0, false, 0, 0
	x.seq, x.inflight, x.told, x.refused, x.early, x.seat = 0, false, 0, false, false, 0
	x.ops, x.queue, x.results = [maxOps]uint8{}, [maxOps]uint8{}, [maxOps]opAnswer{}
}

func (m *model) crash(w *world, n uint8) bool {
	x := &w.nodes[n]
	if w.left.crashes == 0 || x.phase == crashed || !m.cfg.raft && n == m.cfg.leader {
		return false
	}
	w.left.crashes--
	m.dies(w, n)
	return true
}

// dies ends a process.
func (m *model) dies(w *world, n uint8) {
	x := &w.nodes[n]
	m.depose(w, n)
	for s := sid(1); s <= sessionCount; s++ {
		z := &w.sess[s-1]
		if m.cfg.place[s-1] == n && z.gate != gateOutside {
			*z = sessState{stage: z.stage, gate: gateGone}
			w.revokes[s-1] = revokeState{}
		}
	}
	for i := range w.revokes {
		if r := &w.revokes[i]; r.stage == revokeWaits && r.node == n {
			r.stage, r.wait = revokeAsked, 0
		}
	}
	m.loseRenewals(w, n)
	*x = nodeState{log: x.log, last: x.last, applied: x.applied, term: x.term, boot: x.boot}
	m.setClocks(w)
}

func (m *model) restart(w *world, n uint8) bool {
	x := &w.nodes[n]
	if x.phase != crashed || m.committed(w).nodes[n].removed {
		return false
	}
	m.rise(x)
	m.setClocks(w)
	return true
}

func (m *model) proposeUp(w *world, n, x uint8) bool {
	c, l := &w.nodes[n], &w.nodes[x]
	if c.phase != rising || l.leads == 0 || !l.ready || m.applied(w, x).nodes[n].boot >= c.boot || m.applied(w, x).nodes[n].removed {
		return false
	}
	if w.notice.holdsBack(n) {
		return false
	}
	return m.propose(w, x, entry{kind: raftfsm.KindNodeUp, node: n, boot: c.boot})
}

// up begins a life: its NodeUp was answered and is applied here.
func (m *model) up(w *world, n uint8) bool {
	x := &w.nodes[n]
	t := m.applied(w, n).nodes[n]
	if x.phase != rising || t.boot != x.boot {
		return false
	}
	x.phase, x.inc = living, t.inc
	return true
}

// expireNow ends an incarnation in worlds without time.
func (m *model) expireNow(w *world, n uint8) bool {
	t := m.committed(w).nodes[n]
	if m.cfg.timed || w.left.expiries == 0 || !t.live || w.nodes[m.cfg.leader].leads == 0 {
		return false
	}
	w.left.expiries--
	if x := &w.nodes[n]; x.inc == t.inc {
		x.lost = true
	}
	return m.propose(w, m.cfg.leader, entry{kind: raftfsm.KindNodeExpire, node: n, inc: t.inc, decided: w.nodes[m.cfg.leader].leads})
}

// serve makes the grants of a term, because its barrier was applied.
func (m *model) serve(w *world, n uint8) bool {
	x := &w.nodes[n]
	if x.leads == 0 || x.ready || !m.pastBarrier(w, n) && m.without != ruleBarrier {
		return false
	}
	x.ready = true
	g := m.grants(x)
	g.Observe(now, m.members(m.applied(w, n)))
	m.keepGrants(x, g)
	if m.without == ruleBarrierRenews {
		for i := range x.grants {
			x.grants[i].age = m.oldest()
		}
	}
	return true
}

// tick advances a node's clock. The clock stays within the allowed distance of the slowest clock.
func (m *model) tick(w *world, n uint8) bool {
	x := &w.nodes[n]
	if m.cfg.timed && m.cfg.spread == 0 { // all clocks run at the same speed
		for i := range w.nodes {
			m.advance(w, uint8(i))
		}
		return n == 0
	}
	if !m.cfg.timed || x.phase == crashed || x.clock == m.cfg.spread {
		return false
	}
	x.clock++
	m.advance(w, n)
	m.setClocks(w)
	return true
}

func (m *model) advance(w *world, n uint8) {
	x := &w.nodes[n]
	x.lease -= min(x.lease, 1)
	for i := range x.grants {
		if g := &x.grants[i]; g.present {
			g.age = min(g.age+1, m.oldest())
		}
	}
	for k := range renewalCount {
		r := w.renewal(k)
		if r.stage != noRenewal && k%nodeCount == n {
			r.sent = min(r.sent+1, m.cfg.length+m.cfg.longer)
		}
		if (r.stage == renewReceived || r.stage == renewConfirmed) && r.leader == n {
			r.received = min(r.received+1, m.oldest())
		}
	}
}

// setClocks measures the clocks of living processes from the slowest one.
func (m *model) setClocks(w *world) {
	if !m.cfg.timed {
		return
	}
	low := uint8(255)
	for n := range w.nodes {
		if w.nodes[n].phase != crashed {
			low = min(low, w.nodes[n].clock)
		}
	}
	for n := range w.nodes {
		if x := &w.nodes[n]; x.phase != crashed {
			x.clock -= low
		}
	}
}

func (m *model) sendRenewal(w *world, k uint8) bool {
	n := k % nodeCount
	x := &w.nodes[n]
	if !m.cfg.timed || m.cfg.renews&(1<<n) == 0 || x.phase != living || w.renewal(k).stage != noRenewal || w.left.renewals == 0 {
		return false
	}
	w.left.renewals--
	*w.renewal(k) = renewState{stage: renewSent, inc: x.inc}
	if m.without == ruleOwnSendTime {
		for i := range x.renew {
			x.renew[i].sent = 0
		}
	}
	return true
}

// receive brings renewal k to x, which believes that it leads. The renewal joins the next
// proof of the term.
func (m *model) receive(w *world, k, x uint8) bool {
	r, l := w.renewal(k), &w.nodes[x]
	if r.stage != renewSent || !m.linked(k%nodeCount, x) || l.leads == 0 || !l.ready {
		return false
	}
	r.stage, r.received, r.leader, r.term, r.electedBefore = renewReceived, 0, x, l.leads, w.elected
	switch {
	case m.without == ruleConfirm:
		r.stage = renewConfirmed
	case m.without == ruleNextRound && l.round.on:
		l.round.who |= 1 << k
	default:
		l.next |= 1 << k
	}
	return true
}

func (m *model) startRound(w *world, x uint8) bool {
	l := &w.nodes[x]
	if l.leads == 0 || !l.ready || l.round.on || l.next == 0 {
		return false
	}
	l.round = roundState{on: true, yes: 1 << x, who: l.next, electedBefore: w.elected}
	l.next = 0
	return true
}

// ask lets voter y read and answer the question of x's round.
func (m *model) ask(w *world, x, y uint8) bool {
	l, v := &w.nodes[x], &w.nodes[y]
	if !l.round.on || !m.linked(x, y) || v.phase == crashed || (l.round.yes|l.round.answers)&(1<<y) != 0 {
		return false
	}
	if !quorum.Confirms(wire.ConfirmReply{Nonce: 1, Term: uint64(v.term)}, 1, uint64(l.leads)) {
		return false
	}
	l.round.answers |= 1 << y
	return true
}

// confirm brings voter y's answer to x.
func (m *model) confirm(w *world, x, y uint8) bool {
	l := &w.nodes[x]
	if !l.round.on || l.round.answers&(1<<y) == 0 {
		return false
	}
	l.round.answers &^= 1 << y
	l.round.yes |= 1 << y
	if !quorum.IsMajority(count(l.round.yes), nodeCount) {
		return true
	}
	if l.round.electedBefore > l.leads {
		m.broken("ConfirmTerm confirmed term %d, though term %d had a leader when the round began", l.leads, l.round.electedBefore)
	}
	for k := range renewalCount {
		if r := w.renewal(k); l.round.who&(1<<k) != 0 && r.stage == renewReceived && r.leader == x && r.term == l.leads {
			r.stage = renewConfirmed
		}
	}
	l.round = roundState{}
	return true
}

// note lets the leader enter renewal k before the term is proved. The node gets no answer yet.
func (m *model) note(w *world, k uint8) bool {
	return w.renewal(k).stage == renewReceived && m.enterRenewal(w, k) == wire.OK
}

// enterRenewal enters renewal k in the grants of the leader that received it.
func (m *model) enterRenewal(w *world, k uint8) wire.Code {
	n, r := k%nodeCount, w.renewal(k)
	l := &w.nodes[r.leader]
	g := m.grants(l)
	t := m.applied(w, r.leader).nodes[n]
	code := g.Renew(ago(r.received), tableNode(n, t.inc, t.live), wire.Incarnation(r.inc))
	m.keepGrants(l, g)
	return code
}

// decide lets the leader grant or refuse renewal k, after the term was proved.
func (m *model) decide(w *world, k uint8) bool {
	n, r := k%nodeCount, w.renewal(k)
	if r.stage != renewConfirmed {
		return false
	}
	l := &w.nodes[r.leader]
	if l.leads != r.term || !l.ready {
		*r = renewState{}
		return true
	}
	code := m.enterRenewal(w, k)
	if m.without == ruleLatestReceipt && code == wire.OK {
		l.grants[n].age = r.received
	}
	*r = renewState{stage: renewRefused, inc: r.inc, sent: r.sent, electedBefore: r.electedBefore, term: r.term}
	if code == wire.OK {
		r.stage = renewGranted
		if r.electedBefore > r.term {
			m.broken("the leader of term %d granted a lease asked for after term %d had a leader", r.term, r.electedBefore)
		}
	}
	r.electedBefore, r.term = 0, 0
	return true
}

// takeReply brings the leader's answer to the node. An answer may still arrive when the life has
// ended.
func (m *model) takeReply(w *world, k uint8) bool {
	n := k % nodeCount
	x := &w.nodes[n]
	r := *w.renewal(k)
	if r.stage != renewGranted && r.stage != renewRefused {
		return false
	}
	*w.renewal(k) = renewState{}
	if r.stage == renewRefused {
		if x.phase == living {
			m.endLife(w, n)
		}
		return true
	}
	h := m.holder(x)
	sent := ago(r.sent)
	if m.without == ruleFromSendTime {
		sent = now
	}
	atLeader := m.seconds(m.cfg.length)
	if m.without == ruleLeaderLength {
		atLeader = 0
	}
	h.Extend(h.Until(sent, atLeader))
	if left := uint8(max(0, h.Left(now)/time.Second)); left > 0 {
		x.lease, x.leaseOf = left, r.inc
	}
	return true
}

// giveUpRenewal is the time-out of a renewal.
func (m *model) giveUpRenewal(w *world, k uint8) bool {
	if w.left.losses == 0 {
		return false
	}
	w.left.losses--
	return m.loseRenewal(w, k)
}

// loseRenewals drops all renewals of node n.
func (m *model) loseRenewals(w *world, n uint8) {
	for k := n; k < renewalCount; k += nodeCount {
		m.loseRenewal(w, k)
	}
}

// loseRenewal drops a renewal that no caller waits for.
func (m *model) loseRenewal(w *world, k uint8) bool {
	r := w.renewal(k)
	if r.stage == noRenewal {
		return false
	}
	for i := range w.nodes {
		l := &w.nodes[i]
		l.next &^= 1 << k
		l.round.who &^= 1 << k
	}
	*r = renewState{}
	return true
}

// mark is one turn of Leader.serve: it marks the incarnations whose lease has run out.
func (m *model) mark(w *world, x uint8) bool {
	l := &w.nodes[x]
	if !m.cfg.timed || l.leads == 0 || !l.ready {
		return false
	}
	list := m.members(m.applied(w, x))
	g := m.grants(l)
	g.Observe(now, list)
	before := l.grants
	var due []raftfsm.Node
	if l.decided == (decision{}) {
		due = g.Expired(now, list)
	}
	m.keepGrants(l, g)
	for _, d := range due {
		l.decided = decision{uint8(d.ID - 1), uint8(d.Incarnation), l.leads}
	}
	if m.without == ruleMarkExpiring {
		for n := range l.grants {
			l.grants[n].expiring = false
		}
	}
	return len(due) > 0 || before != l.grants
}

// proposeExpire proposes the decided end, in the term that the node leads by then.
func (m *model) proposeExpire(w *world, x uint8) bool {
	l := &w.nodes[x]
	d := l.decided
	if d == (decision{}) {
		return false
	}
	l.decided = decision{}
	if l.leads != 0 {
		m.propose(w, x, entry{kind: raftfsm.KindNodeExpire, node: d.node, inc: d.inc, decided: d.term})
	}
	return true
}
