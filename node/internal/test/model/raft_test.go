package model

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// This model of Raft makes each election and each replication in a single step. It has Raft's
// terms, votes and comparison of logs. It also has the rule that a leader commits only entries of
// its own term. It leaves Raft's messages out.

// entry is a log entry. Batches carry their operations. term is the term of the entry; decided is
// the term that a NodeExpire names.
type entry struct {
	kind            raftfsm.Kind
	term            uint8 // 0: not in a log yet
	node, inc, boot uint8
	seq, decided    uint8
	by              uint8 // of a NodeRemove: the proposing node, plus one
	reject          bool
	ops             [maxOps]uint8
}

// tableState is the part of a table that the model needs.
type tableState struct {
	nodes [nodeCount]struct {
		live, removed  bool
		inc, boot, seq uint8
		results        [maxOps]opAnswer // of its last batch
	}
	row struct {
		live             bool
		node, inc, epoch uint8
		s                sid
	}
	wrong string        // the violation by the last entry
	path  []toldCommand // the commands that lead here
}

// toldCommand is a command as a Table got it.
type toldCommand struct {
	term uint64
	cmd  *raftfsm.Command
}

// logBook gives numbers to entries and tables. Each table is a real raftfsm.Table, made by applying
// its entries.
//
// Two tables with the same hash are the same state. The hash omits indexes, because no decision
// reads them. So many orders of events lead to the same table.
type logBook struct {
	without rule
	reject  bool
	entries []entry
	ids     map[entry]uint16
	tables  []tableState
	hashes  map[uint64]uint16
	memo    map[[2]uint16]uint16
}

func newLogBook(without rule, reject bool) *logBook {
	return &logBook{
		without: without, reject: reject, entries: []entry{{}}, ids: map[entry]uint16{}, tables: []tableState{{}},
		hashes: map[uint64]uint16{}, memo: map[[2]uint16]uint16{},
	}
}

func (b *logBook) intern(e entry) uint16 {
	id, ok := b.ids[e]
	if !ok {
		id = uint16(len(b.entries))
		b.entries = append(b.entries, e)
		b.ids[e] = id
	}
	return id
}

// apply returns the table after one more entry. Table 0 is empty.
func (b *logBook) apply(table, id uint16) uint16 {
	key := [2]uint16{table, id}
	next, ok := b.memo[key]
	if !ok {
		next = b.replay(table, id)
		b.memo[key] = next
	}
	return next
}

func (b *logBook) replay(table, id uint16) uint16 {
	t := raftfsm.NewTable()
	before := b.tables[table]
	for _, old := range before.path {
		t.Apply(1, old.term, old.cmd)
	}
	e := b.entries[id]
	last := toldCommand{uint64(e.term), b.command(before, e)}
	// as if the node had drained itself
	if b.without == ruleRemoveOnlyDown && e.kind == raftfsm.KindNodeRemove {
		drain := toldCommand{last.term, &raftfsm.Command{Kind: raftfsm.KindNodeDrain, Node: last.cmd.Node}}
		t.Apply(1, drain.term, drain.cmd)
		before.path = append(before.path[:len(before.path):len(before.path)], drain)
	}
	r := t.Apply(1, last.term, last.cmd)
	h := t.Hash()
	if same, ok := b.hashes[h]; ok {
		return same
	}
	after := tableState{nodes: before.nodes, path: append(before.path[:len(before.path):len(before.path)], last)}
	for n := range after.nodes {
		x := &after.nodes[n]
		x.live, x.inc, x.boot = false, 0, 0
		x.removed = x.removed || before.nodes[n].boot != 0 // unless the node is there
	}
	v := t.Grab(1)
	for _, node := range v.Nodes() {
		x := &after.nodes[node.ID-1]
		x.live, x.inc, x.boot, x.removed = node.State != raftfsm.Down, uint8(node.Incarnation), uint8(node.Boot), false
		if x.inc != before.nodes[node.ID-1].inc {
			x.seq, x.results = 0, [maxOps]opAnswer{}
		}
	}
	if e.kind == raftfsm.KindBatch && r.Code == wire.OK {
		x := &after.nodes[e.node]
		x.seq = e.seq
		x.results = [maxOps]opAnswer{}
		for i, o := range r.Ops {
			x.results[i] = opAnswer{code: uint8(o.Code), epoch: epochByte(o.Epoch), inc: uint8(o.Incarnation)}
			if o.Node != 0 {
				x.results[i].node = uint8(o.Node - 1)
			}
		}
	}
	if row, ok := t.Lookup(client); ok {
		after.row.live = true
		after.row.node, after.row.inc, after.row.epoch = uint8(row.Node-1), uint8(row.Incarnation), epochByte(row.Epoch)
		after.row.s = sessionOf(row.Session)
	}
	if was, is := before.row.s, after.row.s; before.row.live && after.row.live && was != is {
		switch {
		case was == 2 && is == 1:
			after.wrong = "an older attempt took the client over from a later one"
		case b.reject && (was == 3) != (is == 3):
			after.wrong = "a second login took the client over, though the cluster refuses that"
		}
	}
	next := uint16(len(b.tables))
	b.tables = append(b.tables, after)
	b.hashes[h] = next
	return next
}

// command returns the entry as the Table reads it. To remove a rule of the Table, command changes
// the entry to fit the table t.
func (b *logBook) command(t tableState, e entry) *raftfsm.Command {
	c := &raftfsm.Command{Kind: e.kind, Node: nodeID(e.node), Incarnation: wire.Incarnation(e.inc), Boot: wire.Boot(e.boot), Seq: uint64(e.seq), Term: uint64(e.decided)}
	switch e.kind {
	case raftfsm.KindInit:
		c.ClusterID = 1
		if e.reject && b.without != ruleReject {
			c.Settings.Duplicate = new(raftfsm.DuplicateReject)
		}
	case raftfsm.KindNodeRemove:
		c.By = wire.NodeID(e.by)
		if b.without == ruleRemoveOnlyDown {
			c.By = c.Node
		}
	case raftfsm.KindRecover:
		c.Generation = uint16(e.seq)
	case raftfsm.KindNodeDown:
		if b.without == ruleDownNamesIncarnation {
			c.Incarnation = wire.Incarnation(t.nodes[e.node].inc)
		}
	case raftfsm.KindNodeJoin:
		c.Name = nodeName(e.node)
	case raftfsm.KindNodeExpire:
		if b.without == ruleExpireNamesTerm {
			c.Term = uint64(e.term)
		}
		if b.without == ruleExpireNamesIncarnation {
			c.Incarnation = wire.Incarnation(t.nodes[e.node].inc)
		}
	case raftfsm.KindBatch:
		for _, op := range e.ops {
			if op == 0 {
				continue
			}
			o := realOp(op)
			if b.without == ruleFencedIsEqual && o.Fenced != 0 && t.row.live {
				o.Fenced = wireEpoch(t.row.epoch)
			}
			if b.without == ruleUnregisterComparesEpoch && o.Kind == raftfsm.Unregister && t.row.live {
				o.Epoch = wireEpoch(t.row.epoch)
			}
			if b.without == ruleAttempts && o.Kind == raftfsm.Register && t.row.s == 2 {
				o.Session.Attempt += 8 // higher than any attempt before
			}
			c.Ops = append(c.Ops, o)
		}
	}
	return c
}

// tableAt returns the table of node n after the first `applied` entries of its log.
func (m *model) tableAt(w *world, n uint8, applied uint8) uint16 {
	t := w.base
	for _, e := range w.nodes[n].log[:applied] {
		t = m.logs.apply(t, e)
	}
	return t
}

func (m *model) applied(w *world, n uint8) *tableState {
	return &m.logs.tables[m.tableAt(w, n, w.nodes[n].applied)]
}

// committed returns the table with every agreed change, which is the most advanced table of all
// nodes.
func (m *model) committed(w *world) *tableState {
	far := uint8(0)
	for n := range uint8(nodeCount) {
		if w.nodes[n].applied > w.nodes[far].applied {
			far = n
		}
	}
	return m.applied(w, far)
}

// propose appends e to the log of a node that believes that it leads. It returns false if the log
// is full or has the entry already.
func (m *model) propose(w *world, x uint8, e entry) bool {
	l := &w.nodes[x]
	if l.last == window {
		return false
	}
	e.term = l.leads
	id := m.logs.intern(e)
	if slices.Contains(l.log[l.applied:l.last], id) {
		return false
	}
	l.log[l.last] = id
	l.last++
	if !m.cfg.raft {
		for n := range w.nodes {
			y := &w.nodes[n]
			y.log, y.last, y.applied = l.log, l.last, l.last
		}
	}
	m.trim(w)
	return true
}

// replicate copies the log of x, which believes that it leads, to y. Both are a majority, so x
// commits.
func (m *model) replicate(w *world, x, y uint8) bool {
	l, f := &w.nodes[x], &w.nodes[y]
	if x == y || !m.linked(x, y) || l.leads == 0 || f.phase == crashed || f.term > l.leads {
		return false
	}
	if f.log == l.log && f.last == l.last && f.applied == l.applied && f.term == l.leads && l.applied == l.last {
		return false
	}
	f.term = l.leads
	m.depose(w, y)
	f.log, f.last, f.applied = l.log, l.last, max(f.applied, l.applied)
	if m.lastTerm(w, x) == l.leads {
		l.applied = l.last
	}
	m.trim(w)
	return true
}

func (m *model) linked(x, y uint8) bool { return 1<<x|1<<y != m.cfg.cut }

func (m *model) lastTerm(w *world, n uint8) uint8 {
	x := &w.nodes[n]
	if x.last == 0 {
		return w.baseTerm
	}
	return m.logs.entries[x.log[x.last-1]].term
}

// elect makes y the leader of a new term by its own vote and z's.
func (m *model) elect(w *world, y, z uint8) bool {
	c, v := &w.nodes[y], &w.nodes[z]
	ct, vt := m.lastTerm(w, y), m.lastTerm(w, z)
	if y == z || !m.linked(y, z) || c.phase == crashed || v.phase == crashed || ct < vt || ct == vt && c.last < v.last {
		return false
	}
	if c.leads != 0 && c.leads >= v.term { // the node is no candidate
		return false
	}
	if c.last == window {
		return false
	}
	m.depose(w, y)
	m.depose(w, z)
	c.term = max(c.term, v.term) + 1
	v.term = c.term
	c.leads = c.term
	w.elected = max(w.elected, c.term)
	m.propose(w, y, entry{kind: raftfsm.KindNoop})
	if m.without == ruleBarrier {
		m.serve(w, y)
	}
	return true
}

// depose ends the leadership of a node that learns of a later term.
func (m *model) depose(w *world, n uint8) {
	x := &w.nodes[n]
	if x.leads == 0 {
		return
	}
	x.leads, x.ready = 0, false
	if m.without != ruleTimersOfTerm {
		x.grants = [nodeCount]grantState{}
	}
	m.dropRounds(w, n)
}

// dropRounds ends the proofs and renewals at a former leader.
func (m *model) dropRounds(w *world, n uint8) {
	x := &w.nodes[n]
	x.round, x.next = roundState{}, 0
	for k := range renewalCount {
		if r := w.renewal(k); (r.stage == renewReceived || r.stage == renewConfirmed) && r.leader == n {
			*r = renewState{}
		}
	}
}

// pastBarrier tells whether the leader has applied an entry of its own term.
func (m *model) pastBarrier(w *world, n uint8) bool {
	x := &w.nodes[n]
	if x.leads == 0 {
		return false
	}
	if x.applied == 0 {
		return w.baseTerm == x.leads
	}
	return m.logs.entries[x.log[x.applied-1]].term == x.leads
}

// trim moves the entries that every node has applied into the base.
func (m *model) trim(w *world) {
	k := w.nodes[0].applied
	for n := range w.nodes {
		k = min(k, w.nodes[n].applied)
	}
	if k == 0 {
		return
	}
	for _, e := range w.nodes[0].log[:k] {
		w.base = m.logs.apply(w.base, e)
		w.baseTerm = m.logs.entries[e].term
	}
	for n := range w.nodes {
		x := &w.nodes[n]
		var log [window]uint16
		copy(log[:], x.log[k:x.last])
		x.log, x.last, x.applied = log, x.last-k, x.applied-k
	}
}
