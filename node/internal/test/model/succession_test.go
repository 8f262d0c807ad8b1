package model

import (
	"imroute/mesh/wire"
	"imroute/node/internal/routing/leader"
	"imroute/node/internal/routing/restart"
	"imroute/raftfsm"
)

// These are the steps of package restart. A notice stays in the world, so any leader may act on it at any
// later time. The elections that it starts need no step: the model allows one at any moment.

// noticeState is the notice that a process is gone, and what that process has left behind.
type noticeState struct {
	node, boot uint8 // boot 0: there is no notice
	expire     bool
	guests     bool  // they still hold ids
	readers    uint8 // set of nodes that would still deliver its last packets
}

// holdsBack is Owner.awaitFormer.
func (s noticeState) holdsBack(n uint8) bool { return s.node == n && (s.guests || s.readers != 0) }

// announce is the first step of a process, which holds the lock of the data folder.
func (m *model) announce(w *world, n uint8) bool {
	x := &w.nodes[n]
	if w.left.notices == 0 || x.phase != crashed && m.without != ruleNoticeNeedsLock {
		return false
	}
	w.left.notices--
	w.notice = noticeState{node: n, boot: x.boot, expire: !m.cfg.guests || m.without == ruleNoticeAfterGuests}
	if m.committed(w).nodes[n].live && !m.cfg.timed { // a lease outlasts both
		w.notice.guests = m.cfg.guests
		w.notice.readers = everybody &^ (1 << n)
	}
	return true
}

// resign is Node.resign.
func (m *model) resign(w *world, n uint8) bool {
	x := &w.nodes[n]
	if w.left.notices == 0 || x.stopping != 1 || !m.saysDown(w, n) && m.without != ruleResignAfterFence {
		return false
	}
	w.left.notices--
	w.notice = noticeState{node: n, boot: x.boot, expire: true}
	return true
}

func (m *model) dropFormer(w *world, n uint8) bool {
	reads := w.notice.readers&(1<<n) != 0
	w.notice.readers &^= 1 << n
	return reads
}

func (m *model) guestsEnd(w *world, n uint8) bool {
	if w.notice.node != n || !w.notice.guests {
		return false
	}
	w.notice.guests = false
	return true
}

// expireProven is Leader.endDead at x, after Leader.Gone.
func (m *model) expireProven(w *world, x uint8) bool {
	l, s := &w.nodes[x], w.notice
	if !s.expire || l.leads == 0 || !l.ready || s.readers != 0 && m.without != ruleDropBeforeEnd {
		return false
	}
	t := m.applied(w, x).nodes[s.node]
	member := tableNode(s.node, t.inc, t.live)
	member.Boot = wire.Boot(t.boot)
	if m.without == ruleNoticeNamesBoot {
		s.boot = t.boot
	}
	g := leader.NewGrants(0, 0)
	g.Gone(now, member, wire.Boot(s.boot))
	if len(g.Expired(now, []raftfsm.Node{member})) == 0 {
		return false
	}
	return m.propose(w, x, entry{kind: raftfsm.KindNodeExpire, node: s.node, inc: t.inc, decided: l.leads})
}

// cloneUp is Owner.comeUp in a second process of a node, while the first one goes on. A clone of the disk may
// have the node's address, and a clone of the running machine seems to have its lock.
func (m *model) cloneUp(w *world, n uint8) bool {
	t := m.committed(w).nodes[n]
	row := tableNode(n, t.inc, t.live)
	row.Addrs.Mesh = "original"
	machineAddr := "clone"
	if m.without == ruleUpNeedsAddress {
		machineAddr = row.Addrs.Mesh
	}
	disk := restart.MayReplace(row, nodeCount, row.Addrs.Mesh, m.without == ruleUpNeedsLock)
	machine := restart.MayReplace(row, nodeCount, machineAddr, true)
	if w.left.clones == 0 || t.boot == lives || !disk && !machine {
		return false
	}
	w.left.clones--
	return m.propose(w, m.cfg.leader, entry{kind: raftfsm.KindNodeUp, node: n, boot: t.boot + 1})
}

// cloneAnswers is Owner.HandleRevoke in such a process. It answers once it has begun a later incarnation.
func (m *model) cloneAnswers(w *world, n uint8) bool {
	for i := range uint8(sessionCount) {
		r := &w.revokes[i]
		later := m.committed(w).nodes[n].inc > r.inc
		if w.left.clones > 0 && r.stage == revokeAsked && r.node == n && (later || m.without == ruleRevokeNeedsIncarnation) {
			w.left.clones--
			r.stage = revokeAnswered
			return true
		}
	}
	return false
}

// checkNotice finds an incarnation that has ended while its process still has an effect.
func (m *model) checkNotice(w *world) {
	s := w.notice
	switch t := m.committed(w).nodes[s.node]; {
	case t.live && t.boot <= s.boot:
	case s.guests:
		m.broken("G2: the ids of %s are free while its guests hold them", nodeName(s.node))
	case s.readers != 0:
		m.broken("G5: the clients of %s may return while its last packets can still be delivered", nodeName(s.node))
	}
}
