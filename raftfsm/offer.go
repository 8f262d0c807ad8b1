package raftfsm

import "imroute/mesh/wire"

// Offer is a cluster's offer to give way to another one with its name and secret. While an offer stands, the table and
// the store refuse durable changes, so that a node can check that the cluster has nothing to lose.
//
// A cluster accepts no offer while its own stands, and gives way only after its offer was accepted. So two clusters
// never give way to each other.
type Offer struct {
	ID uint64 `cbor:"1,keyasint"` // random; 0: there is no offer
	// The offer ends with this incarnation of the node that has made it, unless it is Final.
	Node        wire.NodeID      `cbor:"2,keyasint"`
	Incarnation wire.Incarnation `cbor:"3,keyasint"`
	Final       bool             `cbor:"4,keyasint,omitempty"` // the cluster has given way
}

func (t *Table) standingOffer() Offer {
	o := t.Offer
	if m := t.nodes[o.Node]; o.Final || m != nil && m.State != Down && m.Incarnation == o.Incarnation {
		return o
	}
	return Offer{}
}

// changeOffer executes KindOffer and KindGiveWay. Both may be repeated.
func (t *Table) changeOffer(c *Command) Result {
	standing := t.standingOffer()
	switch {
	case standing.ID != 0 && standing.ID != c.Seq:
		return refuse(wire.Refused, "another offer stands")
	case standing.Final && c.Cancel:
		return refuse(wire.Refused, "the cluster has given way")
	case standing.ID == 0 && c.Kind == KindGiveWay:
		return refuse(wire.Refused, "the offer has ended")
	case c.Kind == KindGiveWay:
		t.Offer.Final = true
	case c.Cancel:
		t.Offer = Offer{}
	case standing.ID == 0:
		t.Offer = Offer{ID: c.Seq, Node: c.Node, Incarnation: c.Incarnation}
	}
	return Result{Code: wire.OK}
}

// acceptOffer raises the epochs above those of the other cluster, whose clients refuse a lower epoch than their last.
func (t *Table) acceptOffer(c *Command) Result {
	if t.standingOffer().ID != 0 {
		return refuse(wire.Refused, "this cluster has offered to give way itself")
	}
	if wire.MakeEpoch(c.Generation, c.Seq) > wire.MakeEpoch(t.Generation, t.Epochs) {
		t.Generation, t.Epochs = c.Generation, c.Seq
	}
	return Result{Code: wire.OK}
}

// Offer returns the offer that stands, or the zero value.
func (f *FSM) Offer() Offer {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	return f.table.standingOffer()
}

// LatestEpoch returns the highest epoch that the table has given out or skipped.
func (f *FSM) LatestEpoch() wire.Epoch {
	f.applyMu.Lock()
	defer f.applyMu.Unlock()
	return wire.MakeEpoch(f.table.Generation, f.table.Epochs)
}
