package model

import "imroute/raftfsm"

// These are the steps of nodes that stop, leave, are removed or are recovered. Package node makes
// them in the same order (Node.shutdown, Node.leave, Recover).

const everybody = 1<<nodeCount - 1 // a set of nodes

// mayGo tells whether a node may stop or leave. In worlds without Raft the leader stays.
func (m *model) mayGo(w *world, n uint8) bool {
	x := &w.nodes[n]
	return x.phase == living && x.stopping == 0 && x.leaving == 0 && (m.cfg.raft || n != m.cfg.leader)
}

func (m *model) closeAllAt(w *world, n uint8) {
	for s := sid(1); s <= sessionCount; s++ {
		if m.cfg.place[s-1] == n {
			m.close(w, s)
		}
	}
}

// fencedAt tells whether all sessions of a node are fenced and, with gone, released.
func (m *model) fencedAt(w *world, n uint8, gone bool) bool {
	for s := sid(1); s <= sessionCount; s++ {
		if g := w.sess[s-1].gate; m.cfg.place[s-1] == n && g != gateOutside && g != gateGone && (gone || g != gateJoined) {
			return false
		}
	}
	return true
}

// stop begins Node.shutdown: the gateway closes all sessions.
func (m *model) stop(w *world, n uint8) bool {
	if w.left.stops == 0 || !m.mayGo(w, n) {
		return false
	}
	w.left.stops--
	w.nodes[n].stopping = 1
	m.closeAllAt(w, n)
	return true
}

// saysDown tells whether the node is at Owner.SayDown.
func (m *model) saysDown(w *world, n uint8) bool {
	x := &w.nodes[n]
	return x.phase == living && x.stopping == 1 && (m.fencedAt(w, n, true) || m.without == ruleDownAfterSessions)
}

// down proposes NodeDown. The process ends with or without an answer, and renews its lease until
// then.
func (m *model) down(w *world, n, x uint8) bool {
	l := &w.nodes[x]
	if !m.saysDown(w, n) || l.leads == 0 || !l.ready {
		return false
	}
	c := &w.nodes[n]
	c.stopping = 2
	return m.propose(w, x, entry{kind: raftfsm.KindNodeDown, node: n, inc: c.inc})
}

// downLate ends the process before its NodeDown has arrived.
func (m *model) downLate(w *world, n uint8) bool {
	if w.left.lates == 0 || w.late != 0 || !m.saysDown(w, n) {
		return false
	}
	w.left.lates--
	w.late = m.logs.intern(entry{kind: raftfsm.KindNodeDown, node: n, inc: w.nodes[n].inc})
	m.dies(w, n)
	return true
}

// gone ends the process of a stopped node.
func (m *model) gone(w *world, n uint8) bool {
	if w.nodes[n].stopping != 2 {
		return false
	}
	m.dies(w, n)
	return true
}

// drain is Node.leave up to its first CloseAll. Logins are refused later, because the node's own
// table may be behind.
func (m *model) drain(w *world, n, x uint8) bool {
	l := &w.nodes[x]
	if w.left.leaves == 0 || !m.mayGo(w, n) || l.leads == 0 || !l.ready {
		return false
	}
	w.left.leaves--
	w.nodes[n].leaving = 1
	m.closeAllAt(w, n)
	return m.propose(w, x, entry{kind: raftfsm.KindNodeDrain, node: n})
}

// leaveClose closes the sessions again. From here on the node accepts no logins.
func (m *model) leaveClose(w *world, n uint8) bool {
	x := &w.nodes[n]
	if x.phase != living || x.leaving != 1 {
		return false
	}
	if x.leaving = 2; m.without != ruleLeaveCloses {
		m.closeAllAt(w, n)
	}
	return true
}

// leave is Node.removeSelf.
func (m *model) leave(w *world, n, x uint8) bool {
	c, l := &w.nodes[n], &w.nodes[x]
	if c.phase != living || c.leaving != 2 || c.leads != 0 || l.leads == 0 || !l.ready || !m.fencedAt(w, n, false) && m.without != ruleLeaveCloses {
		return false
	}
	c.leaving = 3
	return m.propose(w, x, entry{kind: raftfsm.KindNodeRemove, node: n, by: n + 1})
}

// remove lets an operator remove the node at another node, at any time.
func (m *model) remove(w *world, n, x uint8) bool {
	l := &w.nodes[x]
	if w.left.removes == 0 || l.leads == 0 || !l.ready || n == m.cfg.leader || m.committed(w).nodes[n].removed {
		return false
	}
	w.left.removes--
	return m.propose(w, x, entry{kind: raftfsm.KindNodeRemove, node: n, by: m.cfg.leader + 1})
}

// recover models the recovery after the loss of a majority. All processes are stopped. The cluster
// continues with the table of a node that had received nothing since the start. The first command
// begins a new generation.
func (m *model) recover(w *world, n uint8) bool {
	if w.left.recovers == 0 || m.cfg.raft || n != m.cfg.leader {
		return false
	}
	w.left.recovers--
	for i := range uint8(nodeCount) {
		m.dies(w, i)
	}
	w.base, w.late, w.revokes = m.first, 0, [sessionCount + 1]revokeState{}
	l := &w.nodes[n]
	l.leads, l.ready = l.term, true
	return m.without == ruleGeneration || m.propose(w, n, entry{kind: raftfsm.KindRecover, seq: 1})
}
