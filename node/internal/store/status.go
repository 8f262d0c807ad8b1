package store

import (
	"time"

	"imroute/raftfsm"
)

// Status describes a node's part in stored conversations.
type Status struct {
	Copy    bool   `cbor:"1,keyasint,omitempty"` // the node has a copy
	Writes  bool   `cbor:"2,keyasint,omitempty"` // it is the writer
	Changes uint64 `cbor:"4,keyasint,omitempty"` // in the copy
	// Changes that the sessions there have got, and the copy has not.
	Lag   uint64 `cbor:"5,keyasint,omitempty"`
	Bytes uint64 `cbor:"6,keyasint,omitempty"` // size of the copy without its log
	// 99th percentile of a durable write to the log.
	Fsync   time.Duration `cbor:"7,keyasint,omitempty"`
	Waiting int           `cbor:"8,keyasint,omitempty"` // ops of its clients without an answer
	Full    bool          `cbor:"9,keyasint,omitempty"` // its disk has no space for more messages
	// For how long the copy has lacked something.
	Behind time.Duration `cbor:"10,keyasint,omitempty"`
	// The copy counts for the majority that must store each message.
	Votes bool `cbor:"11,keyasint,omitempty"`
	// The node has a copy on its disk that is not open yet.
	Opening bool `cbor:"12,keyasint,omitempty"`
	// The copy has sessions or retained messages, which are no changes.
	Sessions bool `cbor:"13,keyasint,omitempty"`
	// The copy is damaged, and no new one has taken its place yet. Copy.Problem says more.
	Damaged bool `cbor:"20,keyasint,omitempty"`
	// The node has replaced a damaged copy, and still has its files.
	Replaced bool `cbor:"21,keyasint,omitempty"`
	// The latest change of the members that the copy knows is not committed, so a new writer could undo it.
	Changing bool `cbor:"22,keyasint,omitempty"`
	// The whole copy that the node is receiving.
	Transfer Transfer `cbor:"30,keyasint,omitzero"`
	// At the writer: how many messages are set aside.
	SetAside int `cbor:"210,keyasint,omitempty"`
	// Version is the first of the copy's raftfsm.Versions, or 0 if nothing was ever stored.
	Version uint64 `cbor:"230,keyasint,omitempty"`
}

// HasData reports whether anything was ever stored in the copy. Nodes of 0.10.0 report no Version.
func (s *Status) HasData() bool { return s.Version != 0 || s.Changes > 0 || s.Sessions }

// Transfer is the progress of a whole copy on its way to a node, in bytes. It is zero without one.
type Transfer struct {
	Received uint64 `cbor:"1,keyasint,omitempty"`
	Size     uint64 `cbor:"2,keyasint,omitempty"` // 0 if the sender's release does not announce it
	ShortBy  uint64 `cbor:"3,keyasint,omitempty"` // the disk space for which the transfer waits
}

// Copy is what a node says of its part in stored conversations.
type Copy struct {
	Node   raftfsm.Node `cbor:"-"`
	Err    error        `cbor:"-"` // the node did not answer, or its copy is damaged
	Status `cbor:"1,keyasint"`
	Sum    uint64 `cbor:"2,keyasint,omitempty"` // after a Check: the same on all nodes with a copy
	Rows   int    `cbor:"3,keyasint,omitempty"`
	// Why the node cannot use the store, and what to do.
	Problem string `cbor:"4,keyasint,omitempty"`
	// The result of Driver.Dismiss, if the request was for that.
	Dismissed uint64 `cbor:"20,keyasint,omitempty"`
	// The node's release has Driver.Inspect and Driver.Dismiss.
	Heals bool `cbor:"21,keyasint,omitempty"`
	// At the writer: a text for each kind whose ids have stored messages and fail to open, and for the messages that keep failing.
	Unopened []string `cbor:"210,keyasint,omitempty"`
	// See Driver.Lost.
	Lost bool `cbor:"9,keyasint,omitempty"`
	// The writer's Driver.Versions, if the request was for that.
	Versions raftfsm.Versions `cbor:"220,keyasint,omitempty"`
}
