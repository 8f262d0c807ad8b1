package raftfsm

import (
	"fmt"
	"time"

	"imroute/mesh/wire"
)

// NodeState is the agreed state of a member.
type NodeState uint8

const (
	Down     NodeState = 0 // it never came up, or its incarnation has ended: it owns nothing
	Up       NodeState = 1
	Draining NodeState = 2 // up, and moving its clients away permanently
)

var stateNames = []string{Down: "down", Up: "up", Draining: "draining"}

func (s NodeState) String() string { return wire.Name(stateNames, s, "state") }

// Node is a member of the cluster. A node that never came up has Incarnation 0 and is Down.
type Node struct {
	ID          wire.NodeID      `cbor:"1,keyasint"`
	Name        string           `cbor:"2,keyasint"`
	Incarnation wire.Incarnation `cbor:"3,keyasint,omitempty"`
	Boot        wire.Boot        `cbor:"4,keyasint,omitempty"`
	State       NodeState        `cbor:"5,keyasint,omitempty"`
	Addrs       wire.Addrs       `cbor:"6,keyasint"`
	Version     string           `cbor:"7,keyasint,omitempty"`
	// Drain says that an operator asked the node to drain. Unlike State, it outlives restarts.
	Drain bool `cbor:"8,keyasint,omitempty"`
	Role  Role `cbor:"9,keyasint,omitempty"`
	// Keys are zero for a node that joined below TrustFeatureLevel, until it says what they are.
	Keys wire.NodeKeys `cbor:"10,keyasint,omitzero"`
	// Ended has the public sides that KindRotate ended last. The node may not bring them back.
	Ended wire.NodeKeys `cbor:"11,keyasint,omitzero"`
	// Zone names the nodes that may fail together. A node without one is a zone of its own.
	Zone string `cbor:"12,keyasint,omitempty"`
	// Stopping says that the node's process was told to stop, and wants to leave first. It ends with the incarnation.
	Stopping bool `cbor:"13,keyasint,omitempty"`
	// SignedUntil is a time, in seconds since 1970, by which all login tokens of the node have expired. 0: it has signed none.
	SignedUntil int64 `cbor:"170,keyasint,omitempty"`
	// Spare says that the node keeps a replica of the store even while it has no vote. It lasts as long as the membership.
	Spare bool `cbor:"150,keyasint,omitempty"`
}

// Role is what an operator wants a node to be in Raft.
type Role uint8

const (
	RoleAuto     Role = 0 // promoted while there are fewer voters than Settings.Voters
	RoleVoter    Role = 1
	RoleNonVoter Role = 2
	RoleRemoved  Role = 3 // gets no lease and cannot come up; removed once its incarnation has ended
)

var roleNames = []string{RoleAuto: "auto", RoleVoter: "voter", RoleNonVoter: "non-voter", RoleRemoved: "removed"}

func (r Role) String() string { return wire.Name(roleNames, r, "role") }

// Route says which node owns a client id, and by which login.
type Route struct {
	Client      wire.ClientID
	Node        wire.NodeID
	Incarnation wire.Incarnation
	Session     wire.SessionID
	Epoch       wire.Epoch
}

// DuplicatePolicy decides what happens when another program logs in under a client id that is
// online.
type DuplicatePolicy uint8

const (
	DuplicateReplace DuplicatePolicy = 0 // the newer one takes over
	DuplicateReject  DuplicatePolicy = 1 // the newer one is refused while the older one is there
)

var policyNames = []string{DuplicateReplace: "replace", DuplicateReject: "reject"}

func (p DuplicatePolicy) String() string { return wire.Name(policyNames, p, "policy") }

// ParseDuplicatePolicy reads "replace" or "reject".
func ParseDuplicatePolicy(s string) (DuplicatePolicy, error) {
	return wire.ParseName[DuplicatePolicy](policyNames, s, "duplicate policy")
}

// Settings apply to all members. Apply depends on some of them; with different values of the
// others, nodes would work against each other.
type Settings struct {
	Duplicate DuplicatePolicy `cbor:"1,keyasint,omitempty"`
	// OnePerClass allows each user one session per device class. The class is the part of the
	// client id after "/", up to the first ":". So bob/phone and bob/phone:2 share a class. An id
	// without "/" is a class of its own. Turning OnePerClass on ends no session: devices of one
	// class stay online until the next login in that class. It needs feature level 2.
	OnePerClass bool   `cbor:"3,keyasint,omitempty"`
	Voters      uint32 `cbor:"2,keyasint,omitempty"` // how many voters the leader aims at: 1, 3, 5 or 7
	// History names the nodes that bootstrapped the store for conversations; none: nothing was ever
	// stored. It is set once and never changes.
	History []wire.NodeID `cbor:"4,keyasint,omitempty"`
	// LoginKeys verify the login tokens of the cluster from which this one was restored. Rotating
	// ClientKey ends them.
	LoginKeys []wire.Key `cbor:"5,keyasint,omitempty"`
	// Database says that the conversations are in a database. It excludes History, and never changes.
	Database bool `cbor:"6,keyasint,omitempty"`
	// Inherited is zero unless the cluster, or the one that it was restored from, was bootstrapped below
	// TrustFeatureLevel.
	Inherited Inherited `cbor:"7,keyasint,omitzero"`
	// RemoveAfter is how long a node may be down before the leader removes it. 0: for ever.
	RemoveAfter time.Duration `cbor:"8,keyasint,omitempty"`
	// AutoRebalance makes the leader move clients to nodes that have too few.
	AutoRebalance bool `cbor:"9,keyasint,omitempty"`
	// KeepsSurplus says that Voters was set below MembershipFeatureLevel, where a lower number took no vote away.
	// Setting Voters again ends that.
	KeepsSurplus bool `cbor:"10,keyasint,omitempty"`
	// Protections names the protective flags that a node needs to admit clients, and the holders whose names
	// are reserved for servers. Below ProgramFeatureLevel it also has the kinds of ids.
	// It is sorted, and copies of Settings share it.
	Protections []string `cbor:"190,keyasint,omitempty"`
}

// DefaultVoters is how many voters a cluster aims at unless it was told otherwise. Five survive
// any two failures. A smaller cluster has as many as it can use.
const DefaultVoters = 5

// SettingsChange names the settings that change. Those that are nil stay as they are.
// Two changes of different settings therefore never undo each other, wherever they were made.
type SettingsChange struct {
	Duplicate   *DuplicatePolicy `cbor:"1,keyasint,omitempty"`
	Voters      *uint32          `cbor:"2,keyasint,omitempty"`
	OnePerClass *bool            `cbor:"3,keyasint,omitempty"`
	History     []wire.NodeID    `cbor:"4,keyasint,omitempty"`
	// Replaces the list, unless it is empty.
	LoginKeys []wire.Key `cbor:"5,keyasint,omitempty"`
	Database  bool       `cbor:"6,keyasint,omitempty"`

	RemoveAfter   *time.Duration `cbor:"7,keyasint,omitempty"`
	AutoRebalance *bool          `cbor:"8,keyasint,omitempty"`
}

func (c SettingsChange) check() error {
	if c.Duplicate != nil && *c.Duplicate > DuplicateReject {
		return fmt.Errorf("settings: duplicate policy %d is not known", *c.Duplicate)
	}
	if len(c.History) > MaxNodes {
		return fmt.Errorf("settings: %d nodes bootstrap the store: at most %d", len(c.History), MaxNodes)
	}
	if len(c.LoginKeys) > MaxNodes {
		return fmt.Errorf("settings: %d login keys: at most %d", len(c.LoginKeys), MaxNodes)
	}
	if c.RemoveAfter != nil && *c.RemoveAfter < 0 {
		return fmt.Errorf("settings: removal after %v: the time is negative", *c.RemoveAfter)
	}
	if c.Voters == nil {
		return nil
	}
	switch *c.Voters {
	case 1, 3, 5, 7:
		return nil
	}
	return fmt.Errorf("settings: %d voters: want 1, 3, 5 or 7", *c.Voters)
}

// turnsOnClasses says whether c needs a program that knows about device classes.
func (c SettingsChange) turnsOnClasses() bool { return c.OnePerClass != nil && *c.OnePerClass }

// turnsOnAutomation says whether c needs MembershipFeatureLevel.
func (c SettingsChange) turnsOnAutomation() bool {
	return c.RemoveAfter != nil && *c.RemoveAfter != 0 || c.AutoRebalance != nil && *c.AutoRebalance
}

func (s *Settings) change(c SettingsChange) {
	if c.Duplicate != nil {
		s.Duplicate = *c.Duplicate
	}
	if c.Voters != nil {
		s.Voters, s.KeepsSurplus = *c.Voters, false
	}
	if c.OnePerClass != nil {
		s.OnePerClass = *c.OnePerClass
	}
	if c.RemoveAfter != nil {
		s.RemoveAfter = *c.RemoveAfter
	}
	if c.AutoRebalance != nil {
		s.AutoRebalance = *c.AutoRebalance
	}
	if len(s.History) == 0 && !s.Database {
		s.History, s.Database = c.History, c.Database
	}
	if len(c.LoginKeys) > 0 {
		s.LoginKeys = c.LoginKeys
	}
}

// Token is a join token as the cluster keeps it: a hash instead of the secret.
type Token struct {
	ID          string `cbor:"1,keyasint"`
	Hash        []byte `cbor:"2,keyasint"`
	ExpiresUnix int64  `cbor:"3,keyasint,omitempty"` // seconds since 1970; 0: never
	Uses        uint32 `cbor:"4,keyasint,omitempty"` // how many more nodes may join with it
	Name        string `cbor:"5,keyasint,omitempty"` // that the node must have; empty: any
	Role        Role   `cbor:"6,keyasint,omitempty"` // that the node gets; RoleAuto: the one it asks for
}
