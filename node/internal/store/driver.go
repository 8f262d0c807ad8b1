package store

import (
	"context"
	"log/slog"
	"os"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/walltime"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// Driver is where a cluster keeps its conversations, as one node sees it. It exists for the life of
// the node, and hands out the Storage once that is open. Package drivers chooses the implementation.
// Unless noted, its methods are safe for concurrent use, and do not block.
type Driver interface {
	// Exists tells whether there is a store. The nodes have none before the first message.
	Exists() bool
	// Mismatch tells if this node was started for another store than the cluster has. Such a node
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
	// Remedy runs beside Reconcile until ctx ends, and removes what keeps the cluster from storing.
	Repair(ctx context.Context)
	// RehearseUpgrade returns what would keep this node from migrating the store. It needs no Reconcile, and changes nothing.
	RehearseUpgrade(ctx context.Context) error
	// Close follows the end of all other calls.
	Close() error

	// Status leaves Status.Waiting to the caller.
	Status() Status
	// Full tells whether this node has no room for more messages.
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

	// OnNodes tells whether conversations are lost with the nodes, and belong in their backup.
	OnNodes() bool
	// Verifiable returns why the nodes cannot compare copies, or nil.
	Verifiable() error
	// Copied returns the last change in this node's copy, or 0.
	Copied() At
	// Compact has the copy give back the space of deleted messages soon, because another node lacks room for it.
	Compact()
	// Filling tells whether this node votes on routes while its copy is still being filled. Until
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

// Host is what a Driver needs of its node. Every field is required unless its comment says otherwise.
type Host struct {
	Self         wire.NodeID
	Dir          string // for this node's copy
	Database     string // the address of a PostgreSQL database; empty: the nodes store
	DatabaseFile string // see node.Config.StoreFile
	Log          *slog.Logger
	Seldom       *guard.Log // for failures that repeat
	Table        *raftfsm.FSM
	Mesh         *mesh.Mesh
	Routing      *raftgroup.Store
	Raft         raftgroup.Config // times and functions for the Raft group of the store
	Redundancy   Redundancy

	// Voters returns the voters of the routing table that should have copies.
	Voters func() ([]wire.NodeID, error)
	// Started tells whether the node holds ids. Before that, its table may be old.
	Started func() bool
	// Generation returns how often the cluster was recovered, even if the table lags behind.
	Generation func() uint16
	// Owner returns how this cluster is known to a database.
	Owner func() Owner
	// Superseded tells whether the cluster has stopped serving in favour of another one. It stays true.
	Superseded func() bool
	// Choose notes in the routing table where the conversations are. Only the first choice counts.
	Choose func(raftfsm.SettingsChange) error
	// WasMember tells whether this node has had a copy before, and NoteMember writes that down.
	WasMember  func() bool
	NoteMember func() error
	// HasRoom tells whether this node can store more messages. size is that of its copy in bytes,
	// without the log. FullChanged follows each change of Driver.Full.
	HasRoom     func(size uint64) bool
	FullChanged func()
	// Reserve is the free disk space in bytes that HasRoom requires.
	Reserve uint64
	// FreeDisk returns the free disk space in bytes.
	FreeDisk func() (uint64, error)
	// Position returns the last change that the node's sessions have got.
	Position func() At
	// Survey asks all nodes for their part in the store.
	Survey func(context.Context) []Copy
	// InspectAll is Survey after Driver.Inspect at each node.
	InspectAll func(context.Context) []Copy
	// ConfirmWithout returns nil if a majority of the store's other voters answers now. Only the writer may call it.
	ConfirmWithout func(context.Context, wire.NodeID) error
	// AskToCompact calls Driver.Compact at another node, if that answers.
	AskToCompact func(context.Context, wire.NodeID)
	// Resign calls Driver.Dismiss for this node at the writer.
	Resign func(ctx context.Context, writer wire.NodeID) (uint64, error)
	// Reached asks another node whether its copy has a change.
	Reached func(context.Context, wire.NodeID, At) bool

	Now         func() time.Time             // the cluster's time; nil: the machine's
	Corrections func() []walltime.Correction // the forward jumps of Now; may be nil
}

// Redundancy decides whether the store can do without a copy. *cluster.Member implements it.
type Redundancy interface {
	// NeededAsCopy tells whether a node must keep its vote in the store. It asks the other nodes.
	NeededAsCopy(context.Context, wire.NodeID) bool
	// CopiesSuffice tells whether the store continues with only these copies.
	CopiesSuffice([]Copy) bool
}

// Owner identifies a cluster in a store that outlives it.
type Owner struct {
	Cluster  uint64 `json:",string"`
	Recovery uint16 `json:",omitempty"` // the generation of its last "raft recover"
	Secret   string `json:",omitempty"` // derived from its name and secret; empty: it has none
}

// HasFolder tells whether the node has had a copy, or was named in a recovery of the store.
func (h *Host) HasFolder() bool {
	_, err := os.Stat(h.Dir)
	return err == nil || h.WasMember()
}
