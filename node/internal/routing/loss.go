package routing

import "imroute/mesh/wire"

// noteFailure follows when a message has failed on its way to a node, with this code. Nobody repeats a message to many,
// so its recipients there must get a gap. After NotOwner, they have ended with their node's incarnation.
func (r *Router) noteFailure(to wire.NodeID, m *wire.Forward, code wire.Code) {
	if l := r.Incarnation(); l != nil && code != wire.NotOwner && m.Kind.Cast() && m.Kind != wire.ToTopic {
		l.Replay.LostOnTheWay(to, m)
	}
}

// ReportLoss gives a gap to the sessions here that should have got a message to an address.
func (r *Router) ReportLoss(tenant string, kind wire.Kind, to string) {
	if l := r.Incarnation(); l != nil {
		(&fanoutMessage{r: r, incarnation: l, address: address{tenant: tenant, kind: kind, to: to}}).reportLoss()
	}
}

func (m *fanoutMessage) reportLoss() {
	for s := range m.recipients {
		s.ReportLoss()
	}
}
