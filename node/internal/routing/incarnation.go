package routing

import (
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/topic"
	"imroute/raftfsm"
)

// Incarnation is one incarnation of this node, with the ids and the topics that the node holds in it.
type Incarnation struct {
	Owned
	Topics  *topic.Registry[*Member]
	Guard   Guard
	Gateway Gateway
	Replay  Replay
	Store   Store

	// Census is told when a topic gains or loses a member on this node. It must not block, and may be nil.
	Census interface {
		Count(t wire.Topic, change int)
	}
}

func (l *Incarnation) count(t wire.Topic, change int) {
	if l.Census != nil {
		l.Census.Count(t, change)
	}
}

// sessions yields the open sessions of a tenant whose ids have a prefix, and then the ended ones with a replay list.
// In this order, one that ends meanwhile is not left out.
func (l *Incarnation) sessions(tenant, prefix string, yield func(Session) bool) {
	for s := range l.Gateway.Recipients(tenant, prefix) {
		if !yield(s) {
			return
		}
	}
	l.Replay.Absent(tenant, prefix)(yield)
}

// Incarnations has the present incarnation of this node, and what the router must know of those that have ended on
// any node. It exists before the router, because the table reports endings as soon as Raft runs. The zero value is
// ready for concurrent use.
type Incarnations struct {
	present   atomic.Pointer[Incarnation]
	returning returning
	expired   expired
}

// Incarnation returns the present incarnation, or nil if the node is not up.
func (in *Incarnations) Incarnation() *Incarnation { return in.present.Load() }

// SetIncarnation begins an incarnation, or ends it with nil.
func (in *Incarnations) SetIncarnation(l *Incarnation) { in.present.Store(l) }

// Ending notes that the table of the node self is about to end an incarnation. See raftfsm.FSMConfig.Ending.
func (in *Incarnations) Ending(self wire.NodeID, e *raftfsm.Ending) {
	if !e.Orderly {
		in.expired.note(e)
	}
	if e.Node == self || in.Incarnation() != nil { // otherwise the node is starting, and replays an old entry
		in.returning.expect(e)
	}
}
