package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/access"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/store"
)

// What the deletions of users, rooms and memberships have in common.

// errOvertaken refuses a deletion. Unlike other late calls it must not succeed, because nothing has replaced
// what it was to delete.
var errOvertaken error = admin.Errorf(admin.StatusConflict, "the deletion would undo a later change of the same caller").
	WithHint("to delete that too, call again with a higher number")

// deleteInOrder orders a deletion with the other calls of its caller. It calls steps, unless the deletion is
// finished or overtaken. mark is of kind store.MarkDeletion.
func (s *Service) deleteInOrder(ctx context.Context, mark store.Op, steps func() error) error {
	call := idempotency.Of(ctx)
	mark.Stamp = call.Stamp()
	if call != nil {
		answers, err := s.Coordinator.DoAll(ctx, storeWait, mark)
		if err != nil {
			return err
		}
		switch answer := answers[0]; answer.Code {
		case wire.Superseded:
			call.Found(uint64(answer.Seq))
			return nil
		case wire.OutOfOrder:
			call.Found(uint64(answer.Seq))
			return errOvertaken
		}
	}
	if err := steps(); err != nil {
		return err
	}
	mark.ID = store.DeletionFinished
	_, err := s.Coordinator.DoAll(ctx, storeWait, mark)
	return err
}

// detached runs a removal that continues if the caller gives up. Its context has the caller's order.
func (s *Service) detached(ctx context.Context, removal func(context.Context) error) (done bool, _ error) {
	call := idempotency.Of(ctx)
	return access.Remove(ctx, s.Access, func(ctx context.Context) error { return removal(idempotency.With(ctx, call)) })
}
