package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

// Deletion orders the deletion of a user or a room with the other calls of its caller.
type Deletion struct {
	Coordinator *coordinator.Coordinator
	Table       *raftfsm.FSM
	Call        *idempotency.Call // may be nil
	Op          store.Op          // of kind store.MarkDeletion
}

// ErrOvertaken refuses a deletion. Unlike other late calls it must not succeed, because nothing has replaced
// what it was to delete.
var ErrOvertaken error = admin.Errorf(admin.StatusConflict, "the deletion would undo a later change of the same caller").
	WithHint("to delete that too, call again with a higher number")

// Run calls steps, unless the deletion is finished or overtaken.
func (d Deletion) Run(ctx context.Context, steps func() error) error {
	d.Op.Stamp = d.Call.Stamp()
	if due, err := d.due(ctx); !due {
		return err
	}
	if err := steps(); err != nil {
		return err
	}
	d.Op.ID = store.DeletionFinished
	_, err := d.Coordinator.DoAll(ctx, storeWait, d.Op)
	return err
}

func (d Deletion) due(ctx context.Context) (bool, error) {
	if d.Call == nil {
		return true, nil
	}
	answers, err := d.Coordinator.DoAll(ctx, storeWait, d.Op)
	if err != nil {
		return false, err
	}
	switch answer := answers[0]; answer.Code {
	case wire.Superseded:
		d.Call.Found(uint64(answer.Seq))
		return false, nil
	case wire.OutOfOrder:
		d.Call.Found(uint64(answer.Seq))
		return false, ErrOvertaken
	}
	return true, nil
}
