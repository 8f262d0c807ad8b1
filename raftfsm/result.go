package raftfsm

import (
	"fmt"

	"imroute/mesh/wire"
)

// OpCode is the outcome of one Op of a batch. Numbers are append-only.
type OpCode uint8

const (
	OpOK       OpCode = 1 // registered under the new Epoch, or unregistered
	OpHeld     OpCode = 2 // Register: another node owns the client. Revoke it, then register with its epoch as Fenced
	OpStale    OpCode = 3 // Register: a later attempt of the same client program is registered
	OpGone     OpCode = 4 // Unregister: there is no such row, or it has another epoch or node
	OpRejected OpCode = 5 // Register: another program is online under this id, and the policy is DuplicateReject
	// OpOverloaded means that a limit is reached, and nothing changed. Join: there are MaxHoldings
	// holders of topics. Register: the user has MaxDevices live routes.
	OpOverloaded OpCode = 6
	// OpClassHeld is OpHeld for another device of the same class; see Settings.OnePerClass.
	// HolderClient is registered under Epoch, possibly on the asking node. Fence that session, then
	// register again with Epoch as Fenced.
	OpClassHeld OpCode = 7
	OpBanned    OpCode = 8 // Register: see Ban
)

var opCodeNames = []string{
	OpOK: "ok", OpHeld: "held", OpStale: "stale", OpGone: "gone", OpRejected: "rejected", OpOverloaded: "overloaded",
	OpClassHeld: "class-held", OpBanned: "banned",
}

func (c OpCode) String() string { return wire.Name(opCodeNames, c, "op") }

// OpResult is the outcome of one Op. With OpOK, Epoch is the new one. With any other code, the
// fields describe the live row that was in the way, if there is one.
type OpResult struct {
	Code          OpCode           `cbor:"1,keyasint"`
	Epoch         wire.Epoch       `cbor:"2,keyasint,omitempty"`
	Node          wire.NodeID      `cbor:"3,keyasint,omitempty"`
	Incarnation   wire.Incarnation `cbor:"4,keyasint,omitempty"`
	HolderSession wire.SessionID   `cbor:"5,keyasint,omitzero"`
	HolderClient  wire.ClientID    `cbor:"6,keyasint,omitzero"` // unless it is the client id of the op
}

// Result is the answer to a command. It goes back to the node that proposed it.
//
// Code is OK, or one of these: BadIncarnation (that incarnation has ended or never began),
// NotMember (there is no such node), Refused (retrying does not help; Text says why), BadRequest
// (the command is malformed). Index is the entry that took effect. For a duplicate batch that is the
// first one.
type Result struct {
	Code        wire.Code        `cbor:"1,keyasint"`
	Text        string           `cbor:"2,keyasint,omitempty"`
	Index       uint64           `cbor:"3,keyasint,omitempty"`
	Incarnation wire.Incarnation `cbor:"4,keyasint,omitempty"` // NodeUp: the node's present one
	Boot        wire.Boot        `cbor:"5,keyasint,omitempty"` // NodeUp: the boot that has this incarnation; a later one may have overtaken the caller's
	Replaced    wire.NodeID      `cbor:"6,keyasint,omitempty"` // NodeJoin: the member that was Down under this name, now removed
	Ops         []OpResult       `cbor:"7,keyasint,omitempty"` // Batch: one for each op, in order
	Superseded  uint64           `cbor:"8,keyasint,omitempty"` // of a command with a Stamp: this number was applied before
}

// Err returns nil if the code is OK, else a *wire.Error.
func (r Result) Err() error {
	if r.Code == wire.OK {
		return nil
	}
	return &wire.Error{Code: r.Code, Text: r.Text}
}

// Encode returns the form that DecodeResult reads.
func (r Result) Encode() ([]byte, error) { return wire.Marshal(r) }

// DecodeResult reads what Encode wrote. The result shares no memory with b.
func DecodeResult(b []byte) (Result, error) {
	var r Result
	if err := wire.Unmarshal(b, &r); err != nil {
		return Result{}, fmt.Errorf("state machine result: %w", err)
	}
	return r, nil
}
