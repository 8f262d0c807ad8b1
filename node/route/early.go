package route

import (
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// Scripts and test suites subscribe on one connection, and publish on another without waiting for the
// SUBACK. That works with a single broker, which has no table to agree on. So the first publishes of a
// connection also go to the nodes that the table does not name. Such a node is spare: its failure is
// none of the message.

// Limits of an early publish. Together these cost a node about as much as the login did.
const (
	earlyCounter = 5
	earlyBytes   = 1 << 10
)

func isEarly(m *wire.Forward) bool {
	return m.Counter <= earlyCounter && len(m.To)+len(m.Props)+len(m.Payload) <= earlyBytes
}

// sparePatience is how long an outcome waits for a spare node. Without any wait, the message could
// reach a subscription that is made after its acknowledgement.
const sparePatience = 100 * time.Millisecond

// withSpares appends the other nodes with MQTT to the targets of a publish.
func (r *Router) withSpares(to []raftfsm.Holder) []raftfsm.Holder {
	for _, n := range r.Table.Nodes() {
		h := raftfsm.Holder{Node: n.ID, Incarnation: n.Incarnation}
		if n.State != raftfsm.Down && n.Addrs.MQTT != "" && !slices.Contains(to, h) {
			to = append(to, h)
		}
	}
	return to
}

// sparePart is the part of a publish that went to a spare node.
type sparePart struct{ groupPart }

func (p sparePart) Ended(counter uint64, o wire.Outcome) {
	if o.Code != wire.Delivered {
		o = wire.Outcome{Code: wire.Offline}
	}
	p.end(counter, o)
}
