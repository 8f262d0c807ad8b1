package coordinator

import (
	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/writerconn"
	"imroute/raftfsm"
)

// maxIDRowsOp bounds the payload of an op for the rows of an id. The largest one has a state and a reply.
const maxIDRowsOp = 2*writerconn.MaxPayload + 4<<10

// refusalOfIDRows returns why the cluster cannot take an op for the rows of an id, or nil.
func (k *Coordinator) refusalOfIDRows(op *store.Op) *wire.Error {
	switch level := k.cfg.Table.FeatureLevel(); {
	case len(op.Payload) > maxIDRowsOp:
		return wire.Errorf(wire.TooLarge, "the store takes at most %d bytes in one value", writerconn.MaxPayload)
	case level >= raftfsm.DurableFeatureLevel:
		return nil
	case !k.started():
		return errStarting
	default:
		return wire.Errorf(wire.Refused, "state, schedules and retries of ids need feature level %d, and the cluster has %d: "+
			"upgrade all nodes, and see `imctl cluster status`", raftfsm.DurableFeatureLevel, level)
	}
}
