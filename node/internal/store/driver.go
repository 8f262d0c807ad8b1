package store

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// Driver is where a cluster keeps its conversations, as one node sees it. It exists for the life of
// the node, and hands out the Storage once that is open. Package drivers chooses the implementation.
// Unless noted, its methods are safe for concurrent use, and do not block.
type Driver interface {
	// Exists reports whether there is a store. The nodes have none before the first message.
	Exists() bool
	// Mismatch reports whether this node was started for another store than the cluster has. Such a node
	// must neither store nor read, or the conversations would be in two places.
	Mismatch() *wire.Error
	// Storage returns nil until Reconcile has opened it. A node without a copy never has one, and a
	// damaged copy is replaced by another.
	Storage() Storage
	// Election returns the Raft group whose leader writes. It is nil only while Storage is.
	Election() *raftgroup.Store

	// Reconcile opens the Storage if this node needs one, and then looks after it. One goroutine calls it
	// every Tick once the store exists. ctx must last as long as the node.
	Reconcile(ctx context.Context) error
	// Repair runs beside Reconcile until ctx ends, and removes what keeps the cluster from storing.
	Repair(ctx context.Context)
	// RehearseUpgrade returns what would keep this node from migrating the store. It needs no Reconcile, and changes nothing.
	RehearseUpgrade(ctx context.Context) error
	// Close follows the end of all other calls.
	Close() error

	// Status leaves Status.Waiting to the caller.
	Status() Status
	// Full reports whether this node has no space for more messages.
	Full() bool
	// Failure returns why this node cannot store messages at the moment, or nil.
	Failure() *Failure
	// Problem returns Copy.Problem, unless that is a Mismatch. It may ask the store.
	Problem(ctx context.Context) string
	// Lost asks the store whether it has lost messages since the last AcknowledgeLoss. Both may block.
	Lost(ctx context.Context) bool
	AcknowledgeLoss(ctx context.Context) error
	// Generation asks for that of the cluster that wrote last, if the store outlives its cluster. A
	// restored cluster must exceed it, or it cannot write.
	Generation(ctx context.Context) (uint16, error)

	// OnNodes reports whether conversations are lost with the nodes, and belong in their backup.
	OnNodes() bool
	// Verifiable returns why the nodes cannot compare copies, or nil.
	Verifiable() error
	// Copied returns the last change in this node's copy, or 0.
	Copied() At
	// Versions identifies what this cluster has stored, as far as this node knows.
	Versions() raftfsm.Versions
	// Compact has the copy give back the space of deleted messages soon, because another node lacks space for it.
	Compact()
	// Filling reports whether this node votes on routes while its copy is still being filled. Until
	// then, the loss of another copy can end the store.
	Filling() bool
	// Inspect reads all files of this node's copy, which may take long. Damage is an error.
	Inspect(ctx context.Context) error
	// Dismiss takes the vote of a node that has closed its damaged or outdated copy, and lets it join anew. It
	// blocks until that is committed, and returns the entry of the log. Only the writer can do it.
	Dismiss(ctx context.Context, id wire.NodeID) (uint64, error)
}

// Tick is the time between two calls of Driver.Reconcile.
const Tick = 250 * time.Millisecond
