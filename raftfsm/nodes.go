package raftfsm

import (
	"cmp"
	"maps"
	"slices"

	"imroute/mesh/wire"
)

// This file applies the commands that change the members of the cluster, such as a join, a new incarnation, a drain or
// a removal. Routes belong to an incarnation of a node, so when an incarnation ends, all of its routes become void at
// once.

// byKey returns the values of m by rising key. Commands that change several members do so in this
// order, so that all tables stay the same. The slice is never nil, because a table's hash tells nil
// from empty.
func byKey[K cmp.Ordered, V any](m map[K]V) []V {
	list := make([]V, 0, len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		list = append(list, m[k])
	}
	return list
}

func nodeChanged(m *member) []Event { return []Event{{Kind: NodeChanged, Node: new(m.Node)}} }

func (t *Table) nodeJoin(index uint64, c *Command) (Result, []Event) {
	if _, ok := t.removed[c.Node]; ok {
		return refuse(wire.Refused, "node %s was removed for ever: join with an empty data folder", c.Node), nil
	}
	token, ok := t.tokens[c.ID]
	switch {
	case c.ID == "": // the founder, or a joiner with a token that is in no table
	case !ok:
		return refuse(wire.Refused, "the join token was revoked: make a new one with `imctl cluster token create`"), nil
	case token.Name != "" && token.Name != c.Name:
		return refuse(wire.Refused, "the join token is for a node named %q, not %q", token.Name, c.Name), nil
	}
	named := t.byName[c.Name]
	m := t.nodes[c.Node]
	if m != nil {
		// A second attempt to join has the same keys. Older programs made new ones, or none.
		if c.Keys != m.Keys && (m.Incarnation > 0 || m.Keys != (wire.NodeKeys{}) && t.FeatureLevel >= RejoinFeatureLevel) {
			return refuse(wire.Refused, "node %s is a member with another key: join with an empty data folder", c.Node), nil
		}
		if named != nil && named != m {
			return refuse(wire.Refused, "the name %q belongs to node %s", c.Name, named.ID), nil
		}
		if m.Name == c.Name && m.Addrs == c.Addrs && m.Version == c.Version && m.Keys == c.Keys && m.Zone == c.Zone {
			return Result{Code: wire.OK}, nil
		}
		delete(t.byName, m.Name)
		t.byName[c.Name] = m
		m.Name, m.Addrs, m.Version, m.Keys, m.Zone = c.Name, c.Addrs, c.Version, c.Keys, c.Zone
		return Result{Code: wire.OK}, nodeChanged(m)
	}
	r := Result{Code: wire.OK}
	var events []Event
	switch {
	case ok && token.Uses == 0: // only now: a joiner that missed its answer may ask again
		return refuse(wire.Refused, "the join token is used up: make a new one with `imctl cluster token create`"), nil
	case named != nil && named.State != Down:
		return refuse(wire.AlreadyOnline, "the name %q belongs to node %s, which is %s: choose another name, or wait until it is down",
			c.Name, named.ID, named.State), nil
	case named != nil:
		r.Replaced = named.ID
		events = t.remove(index, named, t.Settings.RemoveAfter != 0)
	case len(t.nodes) >= MaxNodes:
		return refuse(wire.Refused, "the cluster has %d members: remove some", len(t.nodes)), nil
	}
	if ok {
		token.Uses--
		t.tokens[c.ID] = token
	}
	m = &member{
		ID: c.Node, Name: c.Name, Addrs: c.Addrs, Version: c.Version, Role: cmp.Or(token.Role, c.Role), Keys: c.Keys, Zone: c.Zone,
	}
	t.nodes[c.Node], t.byName[c.Name] = m, m
	return r, append(events, nodeChanged(m)...)
}

func (t *Table) nodeUp(c *Command) (Result, []Event) {
	m, r := t.member(c.Node)
	if m == nil {
		return r, nil
	}
	if m.Role == RoleRemoved {
		return refuse(wire.Refused, "node %s is being removed", m.Name), nil
	}
	if c.Boot <= m.Boot { // a repeated proposal changes nothing
		return Result{Code: wire.OK, Incarnation: m.Incarnation, Boot: m.Boot}, nil
	}
	events := t.end(m)
	m.Incarnation++
	m.Boot, m.Addrs, m.Version, m.Zone, m.Stopping = c.Boot, c.Addrs, c.Version, c.Zone, false
	m.batch = lastBatch{}
	m.owner = t.owners.begin(m.ID, m.Incarnation)
	m.State = Up
	if m.Drain {
		m.State = Draining
	}
	return Result{Code: wire.OK, Incarnation: m.Incarnation, Boot: m.Boot}, append(events, nodeChanged(m)...)
}

func (t *Table) nodeExpire(term uint64, c *Command) (Result, []Event) {
	if c.Term != term {
		return refuse(wire.Refused, "decided in term %d, but this is term %d", c.Term, term), nil
	}
	return t.nodeDown(c)
}

// nodeDown ends an incarnation, because its lease has run out or because the node stops.
func (t *Table) nodeDown(c *Command) (Result, []Event) {
	m, r := t.member(c.Node)
	switch {
	case m == nil:
		return r, nil
	case c.Incarnation != m.Incarnation:
		return refuse(wire.BadIncarnation, "the incarnation is %d", m.Incarnation), nil
	}
	return Result{Code: wire.OK}, t.down(m)
}

func (t *Table) nodeDrain(c *Command) (Result, []Event) {
	m, r := t.member(c.Node)
	if m == nil {
		return r, nil
	}
	if m.Drain == !c.Cancel {
		return Result{Code: wire.OK}, nil
	}
	m.Drain = !c.Cancel
	switch {
	case m.State == Up && m.Drain:
		m.State = Draining
	case m.State == Draining && !m.Drain && !m.Stopping:
		m.State = Up
	}
	return Result{Code: wire.OK}, nodeChanged(m)
}

// nodeStop makes an incarnation drain. Unlike an operator's drain, that leaves nothing behind for the next one.
func (t *Table) nodeStop(c *Command) (Result, []Event) {
	m, r := t.member(c.Node)
	switch {
	case m == nil:
		return r, nil
	case c.Incarnation != m.Incarnation || m.State == Down:
		return refuse(wire.BadIncarnation, "incarnation %d has ended", c.Incarnation), nil
	case m.Stopping:
		return Result{Code: wire.OK}, nil
	}
	m.State, m.Stopping = Draining, true
	return Result{Code: wire.OK}, nodeChanged(m)
}

func (t *Table) nodeSpare(c *Command) (Result, []Event) {
	m, r := t.member(c.Node)
	if m == nil {
		return r, nil
	}
	m.Spare = true
	return Result{Code: wire.OK}, nodeChanged(m)
}

func (t *Table) nodeRole(c *Command) (Result, []Event) {
	m, r := t.member(c.Node)
	if m == nil {
		return r, nil
	}
	switch m.Role {
	case c.Role:
		return Result{Code: wire.OK}, nil
	case RoleRemoved:
		return refuse(wire.Refused, "node %s is being removed", m.Name), nil
	}
	m.Role = c.Role
	return Result{Code: wire.OK}, nodeChanged(m)
}

// nodeKeys replaces the public side of a node's secrets. The key of its certificates stays for
// life: a node with another key is another node.
func (t *Table) nodeKeys(c *Command) (Result, []Event) {
	m, r := t.member(c.Node)
	switch {
	case m == nil:
		return r, nil
	case m.Keys.Mesh != (wire.Key{}) && c.Keys.Mesh != m.Keys.Mesh:
		return refuse(wire.Refused, "node %s is a member with another key: join with an empty data folder", c.Node), nil
	}
	none := wire.Key{}
	if a, l := c.Keys.Admin, c.Keys.Login; a != none && a == m.Ended.Admin || l != none && l == m.Ended.Login {
		return refuse(wire.Refused, "this secret was replaced: node %s has to make a new one", c.Node), nil
	}
	if m.Keys == c.Keys {
		return Result{Code: wire.OK}, nil
	}
	m.Keys = c.Keys
	return Result{Code: wire.OK}, nodeChanged(m)
}

// Secret names a secret that each member has for itself.
type Secret uint8

const (
	AdminToken Secret = 1
	ClientKey  Secret = 2
	CAKey      Secret = 3
)

// rotate forgets the public sides of a secret. Each member then makes a new one: see KindNodeKeys.
func (t *Table) rotate(c *Command) (Result, []Event) {
	if c.Secret == CAKey {
		t.CACert = c.CACert
		return Result{Code: wire.OK}, nil
	}
	if c.Secret == ClientKey {
		t.Settings.LoginKeys, t.formerKeys = nil, nil
	}
	inherited := t.endInherited(c.Secret)
	var events []Event
	for _, m := range byKey(t.nodes) {
		now, ended := &m.Keys.Admin, &m.Ended.Admin
		if c.Secret == ClientKey {
			now, ended = &m.Keys.Login, &m.Ended.Login
		}
		if *now != (wire.Key{}) {
			*ended, *now = *now, wire.Key{}
		} else if inherited != (wire.Key{}) { // the member has been down since all shared that secret
			*ended = inherited
		}
		events = append(events, nodeChanged(m)...)
	}
	return Result{Code: wire.OK}, events
}

func (t *Table) nodeRemove(index uint64, c *Command) (Result, []Event) {
	if _, ok := t.removed[c.Node]; ok {
		return Result{Code: wire.OK}, nil
	}
	m, r := t.member(c.Node)
	switch {
	case m == nil:
		return r, nil
	case c.Automatic && m.Role == RoleRemoved:
		return refuse(wire.Refused, "an operator is removing node %s", m.Name), nil
	case c.Automatic && c.Incarnation != m.Incarnation:
		return refuse(wire.Refused, "node %s has come up again", m.Name), nil
	case m.State == Down, m.State == Draining && c.By == m.ID:
		return Result{Code: wire.OK}, t.remove(index, m, c.Automatic)
	}
	return refuse(wire.Refused, "node %s is %s: drain it and let it leave, or wait until it is down", m.Name, m.State), nil
}

// member returns a node, or the answer to a command that names no member.
func (t *Table) member(id wire.NodeID) (*member, Result) {
	if m := t.nodes[id]; m != nil {
		return m, Result{}
	}
	if _, ok := t.removed[id]; ok {
		return nil, refuse(wire.Refused, "node %s was removed for ever: join with an empty data folder", id)
	}
	return nil, refuse(wire.NotMember, "node %s is not a member: join first", id)
}

// end voids everything that the node's live incarnation owns.
func (t *Table) end(m *member) []Event {
	if m.State == Down {
		return nil
	}
	t.owners.end(m.owner)
	t.filters.end(m.owner)
	t.held.end(m.owner)
	return []Event{{Kind: IncarnationEnded, Route: Route{Node: m.ID, Incarnation: m.Incarnation}}}
}

func (t *Table) down(m *member) []Event {
	if m.State == Down {
		return nil
	}
	events := t.end(m)
	m.State, m.Stopping = Down, false
	return append(events, nodeChanged(m)...)
}

// automaticKept is how many automatic removals the table remembers. Machines come and go without end, so their ids
// must not stay for ever. A recent one is still needed: it refuses commands that the node had proposed.
const automaticKept = 64

// remove counts as an operator's removal if one has been asked for, whatever automatic says.
func (t *Table) remove(index uint64, m *member, automatic bool) []Event {
	t.keepLoginKey(m)
	events := t.end(m)
	delete(t.nodes, m.ID)
	delete(t.byName, m.Name)
	t.removed[m.ID] = index
	if automatic && m.Role != RoleRemoved {
		kept := t.Automatic
		if len(kept) >= automaticKept {
			delete(t.removed, kept[0])
			kept = kept[1:]
		}
		t.Automatic = slices.Concat(kept, []wire.NodeID{m.ID})
	}
	return append(events, Event{Kind: NodeRemoved, Node: &m.Node})
}
