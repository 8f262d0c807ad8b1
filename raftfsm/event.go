package raftfsm

import "imroute/mesh/wire"

// EventKind names an event.
type EventKind uint8

const (
	RouteSet         EventKind = 1  // Route: a client has a new owner or session, and may have had another one before
	RouteGone        EventKind = 2  // Route.Client, Node, Incarnation, Epoch: unregistered
	NodeChanged      EventKind = 3  // Node: joined, up, draining, down, new addresses
	NodeRemoved      EventKind = 4  // Node as it was
	IncarnationEnded EventKind = 5  // Route.Node, Route.Incarnation: everything that it owned is void; there is no event for each route
	Resync           EventKind = 6  // events were lost: read the table, then continue
	ClientBanned     EventKind = 7  // Route.Client: see Ban
	HistoryFounded   EventKind = 8  // Settings.History or Settings.Database was set
	TopicChanged     EventKind = 9  // Topic: a node now holds it, or no longer does
	BlocksChanged    EventKind = 10 // Route.Client: the user whose BlockList may have changed

	GroupAccessChanged EventKind = 11 // Topic: the Tenant and Group of a GroupRule whose access may have changed
)

// Event is one change of the table. Index is the entry that made it. For Resync, it is the entry of
// the first event that was lost.
type Event struct {
	Kind  EventKind
	Index uint64
	Route Route
	Node  *Node
	Topic wire.Topic
}

// locks are those that FSM puts around the table. A table on its own needs none.
type locks interface {
	lock(stripe int) // one stripe, for writing
	unlock(stripe int)
	lockAll() // the whole table, for writing
	unlockAll()
}

type noLocks struct{}

func (noLocks) lock(int)   {}
func (noLocks) unlock(int) {}
func (noLocks) lockAll()   {}
func (noLocks) unlockAll() {}
