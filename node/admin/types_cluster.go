package admin

import (
	"time"

	"imroute/mesh/wire"
)

// Roles of a node in Raft.
const (
	RoleLeader   = "leader"
	RoleVoter    = "voter"
	RoleNonVoter = "non-voter"
)

// States of a node in the table.
const (
	StateUp       = "up"
	StateDraining = "draining"
	StateDown     = "down"
	StateRemoving = "removing" // it leaves the table once its lease has run out
	// no leader is known, and the queried node has no connection to this one
	StateUnreachable = "unreachable"
)

// Health of a cluster.
const (
	HealthOK = "ok"
	// the cluster works, but a node has a problem, or the next failure would stop the cluster
	HealthDegraded = "degraded"
	// the voters may still elect a leader; until then the cluster agrees on nothing
	HealthElecting = "electing"
	// the cluster can agree on nothing: no logins, no linearizable reads
	HealthNoQuorum = "no_quorum"
)

// Policies for a second login under one id.
const (
	DuplicateReplace = "replace" // the new session takes over
	DuplicateReject  = "reject"  // the new session is refused
)

// Node is a member of the cluster.
type Node struct {
	Name         string           `json:"name"`
	ID           wire.NodeID      `json:"id"`
	Role         string           `json:"role"`  // leader, voter or non-voter
	State        string           `json:"state"` // up, draining, removing, down or unreachable
	Incarnation  wire.Incarnation `json:"incarnation,string"`
	Voter        bool             `json:"voter"`
	Leader       bool             `json:"leader"`
	AppliedIndex uint64           `json:"applied_index,string"` // as last reported; 0: never
	Clients      uint32           `json:"clients"`              // as last reported
	Version      string           `json:"version"`
	wire.Addrs                    // as advertised

	Zone string `json:"zone,omitempty"` // as the node was last started with
}

// NodeDetail is a node with its own report.
type NodeDetail struct {
	Node
	Reachable bool    `json:"reachable"`        // false: the node did not answer in time
	Detail    *Detail `json:"detail,omitzero"`  // only if the node is reachable
	Spare     bool    `json:"spare,omitempty"`  // only in the overview: the node can be restarted now without an outage
	Needed    string  `json:"needed,omitempty"` // only in the overview: why it cannot
}

// Detail is the internal state of one node.
type Detail struct {
	RaftState     string   `json:"raft_state"` // follower, candidate, leader or shutdown
	Term          uint64   `json:"term,string"`
	CommitIndex   uint64   `json:"commit_index,string"`
	LastLogIndex  uint64   `json:"last_log_index,string"`
	SnapshotIndex uint64   `json:"snapshot_index,string"`
	LeaseLeftMS   int32    `json:"lease_left_ms"` // negative: time since the lease ended
	UptimeSeconds uint32   `json:"uptime_seconds"`
	Boot          uint64   `json:"boot,string"`     // counts the starts of the node
	ClockMS       uint64   `json:"clock_ms,string"` // its clock's time, in milliseconds since 1970
	Clients       uint32   `json:"clients"`         // logged in
	PeersUp       []string `json:"peers_up"`        // members with a data connection to the node
	PeersDown     []string `json:"peers_down"`      // members without one
	StoreBytes    uint64   `json:"store_bytes,string"`
	FsyncP99US    uint32   `json:"fsync_p99_us"`
	FreeDiskBytes uint64   `json:"free_disk_bytes,string"`
	Routes        uint32   `json:"routes"` // live rows of its table
	Logins        uint64   `json:"logins,string"`
	Sends         uint64   `json:"sends,string"`
	Goroutines    uint32   `json:"goroutines"`
	HeapBytes     uint64   `json:"heap_bytes,string"`

	Links    []Link   `json:"links"`           // to PeersUp
	Problems []string `json:"problems"`        // that only this node knows, each with its remedy
	Hints    []string `json:"hints,omitempty"` // advice about its settings

	Webhooks []Webhook `json:"webhooks,omitempty"` // those that it has

	// UnsetFlags names the protective flags that are off by default and that the node lacks, such as backup-to.
	UnsetFlags []string `json:"unset_flags,omitempty"`

	Slots   uint32        `json:"slots,omitempty"`   // that its connections carry, including those that log in or end
	Holders []HolderSlots `json:"holders,omitempty"` // the 20 connections with the most slots, in that order

	ClientURLs []string  `json:"client_urls,omitempty"` // what clients dial: one for each transport that the node advertises
	Dev        bool      `json:"dev,omitempty"`         // the node runs in development mode
	LastBackup time.Time `json:"last_backup,omitzero"`  // when the cluster's last automatic backup began; only from nodes with --backup-to
}

// HolderSlots is a connection that carries slots, and their number.
type HolderSlots struct {
	Holder Holder `json:"holder"`
	Addr   string `json:"addr"`
	Slots  uint32 `json:"slots"`
}

// Link is the connection of a node to another one, as the first one sees it.
type Link struct {
	To    string `json:"to"`
	RTTUS uint32 `json:"rtt_us"` // round trip in microseconds, as a moving average
	// Packets since the connection began. Lost packets may arrive late, so Lost may fall.
	Sent uint64 `json:"sent,string"`
	Lost uint64 `json:"lost,string"`
}

// Overview is the cluster with the reports of all nodes, whose problems Cluster has, too. A node
// builds at most one per second, and all callers share it.
type Overview struct {
	At      time.Time     `json:"at"`
	Cluster ClusterStatus `json:"cluster"`
	Nodes   []NodeDetail  `json:"nodes"` // by name
}

// DrainRequest asks a node to move its clients away, or to stop doing so.
type DrainRequest struct {
	Cancel bool `json:"cancel"`
	// the time over which the node releases the ids of Go programs; default: its drain-timeout, or else a minute
	WithinMS uint32 `json:"within_ms,omitempty"`
}

// ClusterStatus is the state of the cluster as the queried node knows it. The node answers without a
// quorum as well.
type ClusterStatus struct {
	ClusterID    string `json:"cluster_id"`
	Node         string `json:"node"`   // the node that answers
	Leader       string `json:"leader"` // name; empty: none is known
	Term         uint64 `json:"term,string"`
	AppliedIndex uint64 `json:"applied_index,string"`
	// rises when the cluster is recovered from the loss of a majority, or restored
	Generation    uint16   `json:"generation"`
	Voters        uint32   `json:"voters"`
	Quorum        uint32   `json:"quorum"` // how many voters must agree
	NodesUp       uint32   `json:"nodes_up"`
	NodesDown     uint32   `json:"nodes_down"` // or unreachable while there is no leader
	MayFail       uint32   `json:"may_fail"`   // how many more nodes, whichever they are, the quorum survives
	Routes        uint32   `json:"routes"`
	FeatureLevel  uint32   `json:"feature_level"`  // agreed by the cluster
	PossibleLevel uint32   `json:"possible_level"` // known to every node that is up; 0: unknown
	HeldBackBy    []string `json:"held_back_by"`   // nodes that keep the possible level down
	Settings      Settings `json:"settings"`
	Health        string   `json:"health"`   // ok, degraded, electing or no_quorum
	Problems      []string `json:"problems"` // each with what to do
	// how many of the problems are about stored messages that fail, and not about the cluster itself
	WorkProblems uint32   `json:"work_problems,omitempty"`
	Hints        []string `json:"hints,omitempty"` // advice about settings; it does not degrade the health

	Zones       []Zone `json:"zones,omitempty"`         // by name; none without a quorum, or if no node has a zone
	ZoneMayFail bool   `json:"zone_may_fail,omitempty"` // there are zones, and any one of them may fail

	// the flags without which a node admits no client, and the kinds and holders whose ids only servers may have
	Protections []string `json:"protections,omitempty"`
}

// Zone is a group of nodes that may fail together.
type Zone struct {
	Name    string `json:"name"`
	NodesUp uint32 `json:"nodes_up"`
	Voters  uint32 `json:"voters"`
	MayFail bool   `json:"may_fail"` // the cluster keeps working without it
}

// Settings are agreed by the cluster and apply to all nodes.
type Settings struct {
	DuplicateLogin string `json:"duplicate_login"` // replace (default) or reject
	// One session for each class of device of a user. Ids of a class are user/class and
	// user/class:device.
	OnePerClass  bool   `json:"one_per_class"`
	TargetVoters uint32 `json:"target_voters"` // joining nodes become voters up to this number, and further voters lose their votes

	RemoveAfterSeconds uint32 `json:"remove_after_seconds,omitempty"` // a node that is down for this long is removed; 0: never
	AutoRebalance      bool   `json:"auto_rebalance,omitempty"`       // clients move to nodes that have too few
}

// SettingsChange names the settings to change. Fields that are left out keep their values.
type SettingsChange struct {
	DuplicateLogin *string `json:"duplicate_login,omitzero"` // replace or reject
	// Devices of one class that are online together stay until the next login of that class.
	OnePerClass  *bool   `json:"one_per_class,omitzero"`
	TargetVoters *uint32 `json:"target_voters,omitzero"` // 1, 3, 5 or 7

	RemoveAfterSeconds *uint32 `json:"remove_after_seconds,omitzero"` // at least eight leases, or 0 for never
	AutoRebalance      *bool   `json:"auto_rebalance,omitzero"`
}

// UpgradeResult reports the change of the feature level.
type UpgradeResult struct {
	From       uint32   `json:"from"`
	Level      uint32   `json:"level"`        // agreed now
	HeldBackBy []string `json:"held_back_by"` // nodes that keep the level down
}

// Rebalance reports the progress of moving clients.
type Rebalance struct {
	Moving bool            `json:"moving"` // on some node
	Nodes  []RebalanceNode `json:"nodes"`
}

// RebalanceNode is one node's part of a rebalance.
type RebalanceNode struct {
	Name    string `json:"name"`
	Clients uint32 `json:"clients"` // now
	Target  uint32 `json:"target"`  // clients that it keeps; 0: no rebalance has started
	Moved   uint32 `json:"moved"`   // clients asked to move since the start
	Moving  bool   `json:"moving"`
	Error   string `json:"error,omitempty"` // why the node did not answer
}

// RebalanceRequest starts a rebalance.
type RebalanceRequest struct {
	Rate uint32 `json:"rate"` // clients that each node moves per second, at most; 0: 50
}

// JoinToken lets a node join. Only this answer contains the token.
type JoinToken struct {
	ID      string    `json:"id"`
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// JoinTokenInfo describes a join token without its secret.
type JoinTokenInfo struct {
	ID      string    `json:"id"`
	Expires time.Time `json:"expires"`
	Expired bool      `json:"expired"`
	// how many more nodes may join with it
	Uses     uint32 `json:"uses"`
	Name     string `json:"name"`      // that a node must have to join; empty: any
	NonVoter bool   `json:"non_voter"` // a node that joins with it never votes
}

// JoinTokenRequest asks for a join token.
type JoinTokenRequest struct {
	TTLSeconds uint32 `json:"ttl_seconds"`         // 0: an hour
	Uses       uint32 `json:"uses,omitzero"`       // how many nodes may join with it; 0: one
	Name       string `json:"name,omitempty"`      // that the node must have; empty: any
	NonVoter   bool   `json:"non_voter,omitempty"` // the node never votes
}

// RaftPeers is the Raft configuration as the queried node has it.
type RaftPeers struct {
	Leader      string     `json:"leader"` // name; empty: none is known
	Term        uint64     `json:"term,string"`
	CommitIndex uint64     `json:"commit_index,string"`
	ConfigIndex uint64     `json:"config_index,string"` // of the entry with this configuration
	Peers       []RaftPeer `json:"peers"`
}

// RaftPeer is one member of the Raft configuration.
type RaftPeer struct {
	Name         string      `json:"name"`
	ID           wire.NodeID `json:"id"`
	Mesh         string      `json:"mesh"` // address for other nodes
	Voter        bool        `json:"voter"`
	Leader       bool        `json:"leader"`
	State        string      `json:"state"`                // up, draining, removing, down or unreachable
	AppliedIndex uint64      `json:"applied_index,string"` // as last reported
}

// TransferRequest asks for another leader.
type TransferRequest struct {
	To string `json:"to"` // name or id of a voter; empty: the leader chooses
}

// TransferResult names the leader after a transfer.
type TransferResult struct {
	From   string `json:"from"`
	Leader string `json:"leader"`
	Term   uint64 `json:"term,string"`
}

// VerifyResult compares every node's table at one index.
type VerifyResult struct {
	Index uint64       `json:"index,string"`
	Agree bool         `json:"agree"` // every node answered with the same hash
	Nodes []VerifyNode `json:"nodes"`
}

// VerifyNode is one node's part of a VerifyResult.
type VerifyNode struct {
	Name  string `json:"name"`
	Index uint64 `json:"index,string"`
	Hash  string `json:"hash"`            // in hex; empty with an error
	Error string `json:"error,omitempty"` // why the node gave no hash
}

// SnapshotResult describes the new snapshot.
type SnapshotResult struct {
	Node  string `json:"node"`
	ID    string `json:"id"`
	Index uint64 `json:"index,string"`
	Bytes uint64 `json:"bytes,string"`
}

// NodeError reports why a node did not answer.
type NodeError struct {
	Node  string `json:"node"`
	Error string `json:"error"`
}

// Readiness reports whether clients should be sent to the node.
type Readiness struct {
	Ready   bool     `json:"ready"`
	Reasons []string `json:"reasons"` // why not
}

// Health is the answer of every running node, also to callers without a token.
type Health struct {
	OK      bool   `json:"ok"`
	Cluster string `json:"cluster"` // id of the node's cluster
}

// VersionInfo names the build.
type VersionInfo struct {
	Version         string `json:"version"`
	Commit          string `json:"commit"`
	Go              string `json:"go"`
	OS              string `json:"os"`
	Arch            string `json:"arch"`
	Node            string `json:"node"`
	FeatureLevel    uint32 `json:"feature_level"` // the highest that this build knows
	ProtocolVersion uint32 `json:"protocol_version"`
}

// RotateRequest names a secret that every node has to replace.
type RotateRequest struct {
	Secret string `json:"secret"` // ca, admin-token or client-key
}

// Secrets are the secrets that a RotateRequest can name.
var Secrets = []string{SecretCA, SecretAdminToken, SecretClientKey}

// See Client.Rotate.
const (
	SecretCA         = "ca"          // the key that signs the certificates of nodes
	SecretAdminToken = "admin-token" // the operators' tokens
	SecretClientKey  = "client-key"  // the keys with which nodes sign login tokens
)
