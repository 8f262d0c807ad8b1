package store

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"math"
	"os"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/access"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/walltime"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// Host is what the store needs of its node. Every field is required unless its comment says otherwise.
type Host struct {
	Self         wire.NodeID
	Dir          string // for this node's copy
	LockID       string // see datadir.Dir.LockID
	Database     string // the address of a PostgreSQL database; empty: the nodes store
	DatabaseFile string // see node.Config.StoreFile
	Capacity     access.Capacity

	Log        *slog.Logger
	Seldom     *guard.Log // for failures that repeat
	Table      *raftfsm.FSM
	Mesh       *mesh.Mesh
	Routing    *raftgroup.Store // its voters store conversations, too
	Raft       raftgroup.Config // times and functions for the Raft group of the store
	Clock      *walltime.Clock
	Disk       Disk
	Lineage    Lineage
	Identity   Identity
	Redundancy Redundancy
}

// Disk is the node's data folder. *datadir.Dir implements it.
type Disk interface {
	// Free returns the free space in bytes.
	Free() (uint64, error)
	HasSecret(datadir.Secret) bool
	SetSecret(datadir.Secret, []byte) error
}

// Lineage is the node's record of recoveries. *cluster.Lineage implements it.
type Lineage interface {
	// Generation returns that of the last "raft recover".
	Generation() uint16
}

// Identity says which cluster the node belongs to. *cluster.Self implements it.
type Identity interface {
	// GuestKeys yields the key of the cluster's name and secret, if any, and then those of the secret's other spellings.
	GuestKeys(yield func([]byte) bool)
	// Superseded reports whether the cluster has stopped serving in favour of another one. It stays true.
	Superseded() bool
}

// Redundancy decides whether the store can do without a copy. *cluster.Member implements it.
type Redundancy interface {
	// NeededAsCopy reports whether a node must keep its vote in the store. It asks the other nodes.
	NeededAsCopy(context.Context, wire.NodeID) bool
	// CopiesSuffice reports whether the store continues with only these copies.
	CopiesSuffice([]Copy) bool
}

// Peers is how a Driver reaches the other nodes. The coordinator provides it.
type Peers interface {
	// Voters returns the voters of the routing table that should have copies.
	Voters() ([]wire.NodeID, error)
	// Choose records in the routing table where the conversations are. Only the first choice counts.
	Choose(raftfsm.SettingsChange) error
	// Survey asks all nodes for their part in the store.
	Survey(context.Context) []Copy
	// InspectAll is Survey after Driver.Inspect at each node.
	InspectAll(context.Context) []Copy
	// ConfirmWithout returns nil if a majority of the store's other voters answers now. Only the writer may call it.
	ConfirmWithout(context.Context, wire.NodeID) error
	// AskToCompact calls Driver.Compact at another node, if that answers.
	AskToCompact(context.Context, wire.NodeID)
	// Resign calls Driver.Dismiss for this node at the writer.
	Resign(ctx context.Context, writer wire.NodeID) (uint64, error)
	// Reached asks another node whether its copy has a change.
	Reached(context.Context, wire.NodeID, At) bool
}

// Local is how a Driver reaches the rest of its own node. The coordinator provides it.
type Local interface {
	// Started reports whether the node holds ids. Before that, its table may be old.
	Started() bool
	// Position returns the last change that the node's sessions have received.
	Position() At
	// FullChanged follows each change of Driver.Full.
	FullChanged()
}

// Owner identifies a cluster in a store that outlives it.
type Owner struct {
	Cluster  uint64 `json:",string"`
	Recovery uint16 `json:",omitempty"` // the generation of its last "raft recover"
	Secret   string `json:",omitempty"` // derived from its name and secret; empty: it has none
}

// Owner returns how this cluster is known to a database.
func (h *Host) Owner() Owner {
	owner := Owner{Cluster: h.Table.ClusterID(), Recovery: h.Lineage.Generation()}
	for key := range h.Identity.GuestKeys {
		owner.Secret = ownerSecret(key)
		break
	}
	return owner
}

// OwnerAfter is Owner for a database that former has used. If that was another cluster, which had this one's secret in
// another spelling, the result has that spelling too.
func (h *Host) OwnerAfter(former Owner) Owner {
	owner := h.Owner()
	if former.Secret == "" || former.Cluster == owner.Cluster {
		return owner
	}
	for key := range h.Identity.GuestKeys {
		if ownerSecret(key) == former.Secret {
			owner.Secret = former.Secret
			break
		}
	}
	return owner
}

// ownerSecret returns a hash, which does not reveal the key.
func ownerSecret(key []byte) string {
	return fmt.Sprintf("%x", sha256.Sum256(append([]byte("imroute database\x00"), key...)))
}

// Recoveries returns how often the cluster was recovered, even if the table lags behind.
func (h *Host) Recoveries() uint16 { return max(h.Table.Generation(), h.Lineage.Generation()) }

// WasMember reports whether this node has had a copy before.
func (h *Host) WasMember() bool { return h.Disk.HasSecret(datadir.History) }

// RecordMember makes WasMember true permanently.
func (h *Host) RecordMember() error { return h.Disk.SetSecret(datadir.History, []byte("yes\n")) }

// HasFolder reports whether the node has had a copy, or was named in a recovery of the store.
func (h *Host) HasFolder() bool {
	_, err := os.Stat(h.Dir)
	return err == nil || h.WasMember()
}

// FreeSpace returns the free bytes on the disk. A disk that cannot be measured counts as large enough.
func (h *Host) FreeSpace() uint64 {
	if free, err := h.Disk.Free(); err == nil {
		return free
	}
	return math.MaxUint64
}

// MayGrow reports whether this node can store more messages. size is that of its copy in bytes, without the log.
func (h *Host) MayGrow(size uint64) bool { return h.Capacity.MayGrow(size, h.FreeSpace()) }
