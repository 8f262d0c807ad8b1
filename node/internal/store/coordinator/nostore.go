package coordinator

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/store"
)

// This file deals with nodes that are built without the store, see package nostore.

// storeVoters returns the voters of the routing table that can have a copy.
func (k *Coordinator) storeVoters() ([]wire.NodeID, error) {
	voters, err := k.cfg.Routing.Voters()
	return nostore.Able(k.cfg.Table, voters), err
}

// refusedHere reports whether this node must refuse an op because it has no store. It forwards the
// others, so that operators and the rules of private groups work at every node.
func refusedHere(op *store.Op) bool {
	forProgram := store.ConcernsIDRows(op.Kind) && !slices.Contains([]store.Maker{store.Operator, store.Node}, store.TraitsOf(op.Kind).Maker)
	return nostore.Built && (op.Kind == store.Send || op.Kind == store.Command || forProgram)
}

// cannotFound returns why the present nodes cannot found a store, or nil.
func (k *Coordinator) cannotFound() *wire.Error {
	if nostore.Built {
		return nostore.ErrRefused
	}
	if voters, err := k.storeVoters(); err == nil && len(voters) == 0 {
		return wire.Errorf(wire.Refused, "all voters were built without the store (build tag imroute_nostore): "+
			"give votes to nodes that have it, with `imctl node promote`")
	}
	return nil
}
