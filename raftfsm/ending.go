package raftfsm

import "imroute/mesh/wire"

// Ending describes an incarnation just before the table ends it. It keeps the table's pages of that moment in
// memory. Any goroutine may use it.
type Ending struct {
	Node        wire.NodeID
	Incarnation wire.Incarnation
	Orderly     bool // the node itself has reported that it stops

	view  *View
	owner uint32
}

// Held reports whether the incarnation owned an id, or a device of the user with that id.
func (e *Ending) Held(id wire.ClientID) (held bool) {
	k := makeKey(e.view.meta.HashKey, id)
	s := &e.view.stripes[stripeOf(k.h)]
	if id.User() != id.ID {
		pl, found := s.find(k)
		return found && pl.page().owner(pl.off) == e.owner
	}
	s.between(k.h, k.h, func(p page, off int) {
		if !held && p.owner(off) == e.owner {
			c := p.client(off)
			held = c.Tenant == id.Tenant && c.User() == id.ID
		}
	})
	return held
}

// endedBy returns the live incarnation that a command in an entry of this term will end, or nil.
func (t *Table) endedBy(term uint64, c *Command) *Ending {
	m := t.nodes[c.Node]
	if m == nil || m.State == Down {
		return nil
	}
	switch named := c.Incarnation == m.Incarnation; {
	case c.Kind == KindNodeUp && c.Boot > m.Boot && m.Role != RoleRemoved:
	case c.Kind == KindNodeExpire && named && c.Term == term:
	case c.Kind == KindNodeDown && named:
	default:
		return nil
	}
	return &Ending{Node: m.ID, Incarnation: m.Incarnation, Orderly: c.Kind == KindNodeDown, view: t.Grab(0), owner: m.owner}
}
