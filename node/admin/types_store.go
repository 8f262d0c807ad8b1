package admin

import "time"

// LongCall is how long a call may take that reads or writes all stored conversations.
const LongCall = time.Hour

// StoreStatus describes the replicas of the stored conversations.
type StoreStatus struct {
	// Database: a PostgreSQL database has the conversations, and backups of the cluster do not.
	Database bool `json:"database"`
	// name of the node that stores messages; empty: there is none
	Writer string      `json:"writer"`
	Nodes  []StoreNode `json:"nodes"` // all nodes; empty if no message was ever stored
}

// StoreNode is one node's part in stored conversations.
type StoreNode struct {
	Name       string `json:"name"`
	Copy       bool   `json:"copy"`           // the node has a replica; every voter should
	Changes    uint64 `json:"changes,string"` // messages and other changes, deleted ones included
	Lag        uint64 `json:"lag,string"`     // changes that the replica does not have yet
	BehindMS   uint32 `json:"behind_ms"`      // for how long the replica has lagged
	Bytes      uint64 `json:"bytes,string"`   // size of the replica on the disk
	FsyncP99US uint32 `json:"fsync_p99_us"`   // of the log of the replica
	// messages of the node's clients that are being stored
	Waiting uint32 `json:"waiting"`
	Full    bool   `json:"full"`            // the node has no free space; the store may continue on the other replicas
	Error   string `json:"error,omitempty"` // why the node did not answer
	// only while the node receives a full replica
	Transfer *StoreTransfer `json:"transfer,omitzero"`
	// The node keeps a standby replica, which has no vote, so that it can take over from a voter. The replica is
	// complete unless it lags, is being received or has an error.
	Spare bool `json:"spare,omitzero"`
	// Identifies the content of an embedded replica. It changes with everything that is stored, also with the state of ids
	// and with schedules, which are no changes. Absent if nothing was ever stored, and with PostgreSQL.
	Content string `json:"content,omitzero"`
}

// StoreTransfer is the progress of a full replica on its way to a node.
type StoreTransfer struct {
	ReceivedBytes uint64 `json:"received_bytes,string"`
	TotalBytes    uint64 `json:"total_bytes,string"`
	// the disk space that the node lacks for the rest; the transfer waits until this is 0
	MissingDiskBytes uint64 `json:"missing_disk_bytes,string"`
}

// StoreCheck compares the replicas of the stored conversations as they were at one moment.
type StoreCheck struct {
	Agree bool             `json:"agree"` // every replica was read completely, and all are the same
	Nodes []StoreCheckNode `json:"nodes"` // with a replica
}

// StoreCheckNode is one node's part of a StoreCheck.
type StoreCheckNode struct {
	Name     string `json:"name"`
	Rows     uint64 `json:"rows,string"`
	Checksum string `json:"checksum"` // in hex; empty with an error
	// what is wrong with the replica, or why the node did not answer
	Error string `json:"error,omitempty"`
}

// StoreRule specifies how long messages are kept. The rule of a group overrides the rule of its tenant, which overrides
// the rule for everything. A limit of 0 is none.
type StoreRule struct {
	// left out, without a group: the rule is for everything
	Tenant     string `json:"tenant,omitempty"`
	Group      string `json:"group,omitempty"`      // left out: the rule is for the whole tenant
	AgeSeconds uint32 `json:"age_seconds,omitzero"` // older messages are deleted
	Count      uint32 `json:"count,omitzero"`       // messages of each conversation
	Bytes      uint32 `json:"bytes,omitzero"`       // payloads of each conversation
}
