package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

func revisionOf(kind store.Kind, of admin.ConversationRef, seq uint64, payload []byte) store.Op {
	return store.Op{
		Kind: kind, Tenant: of.Tenant, From: of.User, To: store.AddressOf(of.Kind, of.With), Seq: store.Seq(seq), Payload: payload,
	}
}

// statuses has those of the refusals that store.WhyNot explains.
var statuses = map[wire.Code]admin.Status{
	wire.VersionMismatch: admin.StatusVersionMismatch,

	wire.Gone: admin.StatusNotFound, wire.Forbidden: admin.StatusForbidden, wire.Refused: admin.StatusConflict,
	wire.OutOfOrder: admin.StatusConflict, wire.TooLarge: admin.StatusTooLarge,
	wire.NotAuthor: admin.StatusNotAuthor, wire.Stopped: admin.StatusStopped, wire.BadRequest: admin.StatusBadRequest,
}

func revisionRefusal(kind store.Kind, answer store.Answer) error {
	if status, explained := statuses[answer.Code]; explained {
		return admin.Errorf(status, "%s", store.WhyNot(kind, answer))
	}
	if answer.Code != wire.OK {
		return &wire.Error{Code: answer.Code}
	}
	return nil
}

func (s *Service) revise(ctx context.Context, op store.Op) error {
	answer, err := s.doOnce(ctx, op)
	if err != nil {
		return err
	}
	return revisionRefusal(op.Kind, answer)
}

// Edit replaces the payload of a message.
func (s *Service) Edit(ctx context.Context, of admin.ConversationRef, seq uint64, payload []byte) error {
	return s.revise(ctx, revisionOf(store.Edit, of, seq, payload))
}

// EditIf is Edit for a message that must still have the text of a version.
func (s *Service) EditIf(ctx context.Context, of admin.ConversationRef, seq, version uint64, payload []byte) error {
	op := revisionOf(store.Edit, of, seq, payload)
	op.IfVersion = store.At(version)
	return s.revise(ctx, op)
}
