package routing

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/raftfsm"
)

// A publisher repeats a message when its node has died, and nobody knows how far the first attempt came.
// If exactly one member of a share must get the message, each attempt begins at the same node, the
// pinned one. That node lets one attempt pass. On the way there, Forward.Re has Pinned.At.

// Pinned is what all attempts at one publish have in common.
type Pinned struct {
	At     uint64 // the message's position in the store
	Pins   []filter.Pin
	Repeat bool // an earlier attempt may have got through, so shares without a pin get nothing
	// Alone reports whether no other attempt can have begun so far. Nil: one may have.
	Alone func() bool
}

// Pin chooses a node for each share, given by its first row. Nodes that can be reached take turns.
func (r *Router) Pin(tenant string, shares []string) (pins []filter.Pin) {
	for _, share := range shares[:min(len(shares), filter.MaxPins)] {
		nodes := r.nodesInTurn(&wire.Forward{Tenant: tenant, Share: share})
		if len(nodes) == 0 {
			continue
		}
		h := nodes[max(slices.IndexFunc(nodes, func(h raftfsm.Holder) bool { return r.near(h.Node) }), 0)]
		pins = append(pins, filter.Pin{Share: filter.ShareID(share), Node: h.Node, Incarnation: h.Incarnation})
	}
	return pins
}

// node returns the pinned node of a share, or nil. p may be nil.
func (p *Pinned) node(share string) *raftfsm.Holder {
	if p == nil {
		return nil
	}
	id := filter.ShareID(share)
	for _, pin := range p.Pins {
		if pin.Share == id {
			return &raftfsm.Holder{Node: pin.Node, Incarnation: pin.Incarnation}
		}
	}
	return nil
}

// allows reports whether this attempt may go to a share. p may be nil.
func (p *Pinned) allows(share string) bool { return p == nil || !p.Repeat || p.node(share) != nil }

// afterPin takes an answer of the pinned node, and returns the code by which the offer goes on.
func (o *offer) afterPin(code wire.Code) wire.Code {
	switch {
	case code == wire.NotOwner && (o.g.pinned.Alone == nil || !o.g.pinned.Alone()):
		return wire.Delivered // perhaps: the node has ended, and with it any member that had the message
	case code == wire.NotOwner, code == wire.Offline: // no other attempt will pass
		o.pin, o.m.Re = nil, 0
		o.next = o.r.nodesInTurn(&o.m)
	}
	return code
}

// isPinned reports whether this node is the pinned one of a message to a share.
func isPinned(m *wire.Forward) bool { return m.Re != 0 && len(m.Props) > 0 }

// givePinned calls give for the attempt that arrives first. If no member here takes the message, the
// answer is always Offline. Only that code tells the sender that it has passed, and may ask other nodes.
func (r *Router) givePinned(m *wire.Forward, give func(*wire.Forward) wire.Code) wire.Code {
	share := filter.ShareID(m.Share)
	if r.shares.passed.Seen(StoredKey{At: m.Re, Part: share}, SourceOf(m.From, m.To, share)) {
		return wire.Delivered
	}
	plain := *m
	plain.Re = 0
	if give(&plain) != wire.Delivered {
		return wire.Offline
	}
	return wire.Delivered
}
