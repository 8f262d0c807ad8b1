package routing

import (
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// The members of a share or a service get equal parts. So a sender's node gives each node as many turns
// as that has members, and each node gives its members turns.

// turns counts the messages of each topic.
type turns [256]atomic.Uint32

// next returns whose turn it is among n. It skips a turn now and then: otherwise two topics with the
// same counter could each stay with one member.
func (t *turns) next(row wire.Topic, n int) int {
	count := t[row.HashID()%uint64(len(t))].Add(1)
	return int((count + count/1021) % uint32(n))
}

// membersOf returns how many members a topic has on these nodes, which hold it.
func (r *Router) membersOf(t wire.Topic, nodes []raftfsm.Holder) (sum int) {
	for _, h := range nodes {
		sum += r.Counts.Members(t, h.Node, h.Incarnation)
	}
	return sum
}

// holderAt returns the index of the node that has a member, if the members of all are numbered from 0.
func (r *Router) holderAt(t wire.Topic, nodes []raftfsm.Holder, member int) int {
	for i, h := range nodes {
		if member -= r.Counts.Members(t, h.Node, h.Incarnation); member < 0 {
			return i
		}
	}
	return len(nodes) - 1 // a count has just fallen
}

// storesTurn reports whether the next message of a share is for one of its stored members.
func (r *Router) storesTurn(live, stored wire.Topic) bool {
	clean := r.membersOf(live, r.Table.Holders(live, nil))
	persistent := r.membersOf(stored, r.Table.Holders(stored, nil))
	return persistent > 0 && r.shares.kinds.next(live, clean+persistent) >= clean
}
