package leader

import (
	"maps"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// Grants are the leases that one leader has granted in one term. They decide which nodes may deliver and which nodes
// count as dead.
//
// A new leader does not know when its predecessor last renewed each lease. So each term starts with new Grants, which
// treat every node as just renewed.
//
// Grants have no lock, clock or network, so that the model check can run them. The times that the caller passes in must
// not advance faster than those of package clock: see awakeClock.
type Grants struct {
	length, margin time.Duration
	Nodes          map[wire.NodeID]Grant // for the model check, which keeps them elsewhere
}

// Grant is the leader's knowledge of one node's lease.
type Grant struct {
	Incarnation wire.Incarnation
	Renewed     time.Duration // receipt of the last renewal that was not refused
	Expiring    bool          // the end was decided: this incarnation gets no further lease
}

// NewGrants returns the grants of a new term. A node counts as dead when it was silent for length +
// margin.
func NewGrants(length, margin time.Duration) *Grants {
	return &Grants{length: length, margin: margin, Nodes: map[wire.NodeID]Grant{}}
}

// Observe starts the timers of incarnations that are new in the table. They count as renewed now.
func (g *Grants) Observe(now time.Duration, members []raftfsm.Node) {
	for _, m := range members {
		g.current(now, m)
	}
}

// forget drops the grants of nodes that were removed, which no table of this leader will have again.
func (g *Grants) forget(removed func(wire.NodeID) bool) {
	maps.DeleteFunc(g.Nodes, func(id wire.NodeID, _ Grant) bool { return removed(id) })
}

// current returns the grant of m's incarnation. It returns false if a later incarnation is known,
// because then m was read from an older table.
func (g *Grants) current(now time.Duration, m raftfsm.Node) (Grant, bool) {
	grant, ok := g.Nodes[m.ID]
	if !ok || grant.Incarnation < m.Incarnation {
		grant = Grant{Incarnation: m.Incarnation, Renewed: now}
		g.Nodes[m.ID] = grant
	}
	return grant, grant.Incarnation == m.Incarnation
}

// Renew answers a renewal that arrived at the moment received. The leader may send that answer only if it
// had proved its term in a round that began later. m is the node in the table now.
func (g *Grants) Renew(received time.Duration, m raftfsm.Node, incarnation wire.Incarnation) wire.Code {
	if m.State == raftfsm.Down || m.Incarnation != incarnation {
		return wire.BadIncarnation
	}
	grant, ok := g.current(received, m)
	switch {
	case !ok || grant.Expiring:
		return wire.BadIncarnation
	case m.Role == raftfsm.RoleRemoved:
		return wire.Refused
	}
	grant.Renewed = max(grant.Renewed, received)
	g.Nodes[m.ID] = grant
	return wire.OK
}

// Gone marks m's incarnation as expired if it began with a boot up to the given one, whose holders are
// proven to be fenced. A later incarnation has a higher boot, so a late proof cannot end it.
func (g *Grants) Gone(now time.Duration, m raftfsm.Node, upto wire.Boot) {
	if grant, ok := g.current(now, m); ok && m.Boot <= upto {
		grant.Expiring = true
		g.Nodes[m.ID] = grant
	}
}

// anyEndsBy reports whether Expired may return an incarnation at that time.
func (g *Grants) anyEndsBy(at time.Duration, members []raftfsm.Node) bool {
	return slices.ContainsFunc(members, func(m raftfsm.Node) bool {
		grant := g.Nodes[m.ID]
		return m.State != raftfsm.Down && (grant.Expiring || at-grant.Renewed > g.length+g.margin)
	})
}

// Expired returns the live incarnations whose lease has run out, and marks them in the same step.
// They never get a lease again, even if the proposal of their end fails.
func (g *Grants) Expired(now time.Duration, members []raftfsm.Node) (out []raftfsm.Node) {
	for _, m := range members {
		if m.State == raftfsm.Down {
			continue
		}
		grant, ok := g.current(now, m)
		if !ok {
			continue
		}
		silent := now - grant.Renewed
		if grant.Expiring || silent > g.length+g.margin {
			grant.Expiring = true
			g.Nodes[m.ID] = grant
			out = append(out, m)
		}
	}
	return out
}
