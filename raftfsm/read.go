package raftfsm

import (
	"slices"

	"imroute/mesh/wire"
)

// Stats describe an FSM's table.
type Stats struct {
	Applied uint64 // index of the last entry applied
	Routes  int    // live ones
	Void    int    // rows of ended incarnations that still take memory
	Pages   int
	Bytes   int // size of pages and directories

	Holdings     int // pairs of a topic and a live incarnation that holds it; see MaxHoldings
	VoidHoldings int // the same for ended incarnations, as long as they take memory
	Topics       int // including those with void holders only; one held by more than 224 incarnations may count twice
	TopicBytes   int // of their pages and directories
}

// Stats reads the counters.
func (f *FSM) Stats() Stats {
	f.applyMu.Lock()
	defer f.applyMu.Unlock()
	s := f.table.stats()
	s.Applied = f.applied.Load()
	return s
}

func (t *Table) stats() Stats {
	s := Stats{
		Routes: t.rows - t.owners.void, Void: t.owners.void,
		Holdings: t.topics.holdings - t.owners.voidTopics, VoidHoldings: t.owners.voidTopics,
	}
	for i := range t.stripes {
		for d := range t.stripes[i].dirs {
			s.Pages += d.pages
			s.Bytes += d.size()
		}
		topics := &t.topics.stripes[i]
		s.Topics += topics.rows
		s.TopicBytes += topics.size()
	}
	return s
}

// Node returns a member.
func (f *FSM) Node(id wire.NodeID) (Node, bool) {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	if m := f.table.nodes[id]; m != nil {
		return m.Node, true
	}
	return Node{}, false
}

// NameOf returns a node's name for people, or its id if the table lacks the node.
func (f *FSM) NameOf(id wire.NodeID) string {
	if n, ok := f.Node(id); ok {
		return n.Name
	}
	return id.String()
}

// NodeByName returns the member of that name.
func (f *FSM) NodeByName(name string) (Node, bool) {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	if m := f.table.byName[name]; m != nil {
		return m.Node, true
	}
	return Node{}, false
}

// Nodes lists the members by name.
func (f *FSM) Nodes() []Node {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	list := make([]Node, 0, len(f.table.nodes))
	for _, m := range byKey(f.table.byName) {
		list = append(list, m.Node)
	}
	return list
}

// Removed tells whether a node was a member and may never be one again. Of automatic removals, the table
// remembers only the latest.
func (f *FSM) Removed(id wire.NodeID) bool {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	_, ok := f.table.removed[id]
	return ok
}

// MayReturn tells whether the machine of a former member may join under a new id: it is no member, and no
// operator has removed it. That is also true of a node whose joining this table has not applied yet.
func (f *FSM) MayReturn(id wire.NodeID) bool {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	_, removed := f.table.removed[id]
	return f.table.nodes[id] == nil && (!removed || slices.Contains(f.table.Automatic, id))
}

// Incarnation returns a node's latest incarnation, or 0, and whether it is alive, that is not Down.
func (f *FSM) Incarnation(id wire.NodeID) (inc wire.Incarnation, live bool) {
	n, ok := f.Node(id)
	return n.Incarnation, ok && n.State != Down
}

// ClusterID is 0 before Init was applied.
func (f *FSM) ClusterID() uint64 { return f.meta().ClusterID }

// Settings returns the cluster's settings.
func (f *FSM) Settings() Settings { return f.meta().Settings }

// FeatureLevel returns the agreed level: see Check. It takes no lock.
func (f *FSM) FeatureLevel() uint32 { return f.level.Load() }

// Generation returns the first part of new epochs. KindRecover raises it.
func (f *FSM) Generation() uint16 { return f.meta().Generation }

// meta leaves out the epoch counter, which batches change without metaMu.
func (f *FSM) meta() meta {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	m := &f.table.meta
	return meta{ClusterID: m.ClusterID, Generation: m.Generation, FeatureLevel: m.FeatureLevel, Settings: m.Settings}
}

// CACert returns the certificates of the CAs that the cluster trusts, newest first. Do not change
// it.
func (f *FSM) CACert() []byte {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	return f.table.CACert
}

// Token returns a join token. Its hash is shared: do not change it. The caller checks whether the
// token has expired, because the table knows no clock.
func (f *FSM) Token(id string) (Token, bool) {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	k, ok := f.table.tokens[id]
	return k, ok
}

// Tokens lists the join tokens by id.
func (f *FSM) Tokens() []Token {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	return byKey(f.table.tokens)
}
