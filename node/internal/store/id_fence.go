package store

import (
	"encoding/binary"

	"imroute/mesh/wire"
)

// A load must give a state a new version, and the version is in the same row as the value. So that a load need not
// rewrite a large value, it writes the new version into a small row beside it, the fence:
//
//	n → the version that the state's row had, and the one that replaces it
//
// Invariant: the version of a state is that of its fence while the fence names the version in the state's row, and
// otherwise that of the row. A save gives the row a random version, and so ends the fence without writing it.
//
// The fence is also where the store keeps the id's name: it is listed in the index N while the state has a value. It is
// deleted together with the state's row. Fences belong to Format11, so a state has none until its first load since then.
var fenceKey = []byte{'n'}

const indexOfStates = 'N'

// FenceStateOp is LoadStateOp from Format11 on. The Seq of its answer is the length of the value.
func FenceStateOp(id wire.ClientID) Op {
	o := LoadStateOp(id)
	o.Kind = FenceState
	return o
}

// fencedVersion returns the version of a state whose row has rowVersion. fence may be nil.
func fencedVersion(rowVersion uint64, fence *IDRow) uint64 {
	if fence != nil && binary.BigEndian.Uint64(fence.Value) == rowVersion {
		return binary.BigEndian.Uint64(fence.Value[8:])
	}
	return rowVersion
}

func (d *Txn[K]) fenceIDState(o *Op) Answer {
	size := d.idStateSize(o.From)
	if size == 0 { // there is nothing to copy, and the row's expiry begins again
		d.loadIDState(o)
	}
	rowVersion := idStateOf(d.idRow(o.From, stateKey)).Version
	version := d.nextVersion(fencedVersion(rowVersion, d.idRow(o.From, fenceKey)), o)
	d.putFence(o.From, keyWith("", rowVersion, version), size > 0)
	return Answer{Code: wire.OK, Seq: Seq(size)}
}

func (d *Txn[K]) putFence(id string, versions []byte, hasValue bool) {
	row := IDRow{Value: versions}
	if hasValue {
		row.Index = []byte{indexOfStates}
	}
	d.putIDRow(id, fenceKey, row)
}
