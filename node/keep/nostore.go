package keep

import (
	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/internal/history"
	"imroute/node/internal/nostore"
	"imroute/raftfsm"
)

// This file deals with nodes that are built without the store, see package nostore.

// storeVoters returns the voters of the routing table that can have a copy.
func (k *Keeper) storeVoters() ([]wire.NodeID, error) {
	voters, err := k.cfg.Routing.Voters()
	return nostore.Able(k.cfg.Table, voters), err
}

// refusedHere reports whether this node must refuse an op because it has no store. It forwards the
// others, so that operators and the rules of private groups work at every node.
func refusedHere(op *history.Op) bool {
	return nostore.Built && (op.Kind == history.Send || op.Kind == history.Command)
}

// cannotFound returns why the present nodes cannot found a store, or nil.
func (k *Keeper) cannotFound() *wire.Error {
	if nostore.Built {
		return nostore.ErrRefused
	}
	if voters, err := k.storeVoters(); err == nil && len(voters) == 0 {
		return wire.Errorf(wire.Refused, "all voters were built without the store (build tag imroute_nostore): "+
			"give votes to nodes that have it, with `imctl node promote`")
	}
	return nil
}

// announceDatabase notes in the routing table that the cluster uses a database, if the leader cannot.
// That leader then hands over to a node that can write.
func (k *Keeper) announceDatabase() {
	t := k.cfg.Table
	for !t.Settings().Database && clock.Sleep(k.ctx, copyTick) {
		id, _ := k.cfg.Routing.Leader()
		leader, _ := t.Node(id)
		if nostore.Is(leader) && k.cfg.Life() != nil && k.wrongStore() == nil && t.FeatureLevel() >= raftfsm.BackupFeatureLevel {
			_ = k.choose(raftfsm.SettingsChange{Database: true}) // the next tick tries again
		}
	}
}
