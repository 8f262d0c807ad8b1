package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/store"
)

// This file has the ways in which the service reads and changes the store.

// storeWait is how long a change waits for a node that writes stored conversations.
const storeWait = 5 * time.Second

// deletionWait replaces it for deletions, which take many steps if they are large.
const deletionWait = 20 * time.Second

// read returns a reply that reflects every change which was answered before.
func (s *Service) read(ctx context.Context, q store.Query) (store.Reply, error) {
	return s.Coordinator.Read(ctx, store.QuestionOf(q))
}

// asking returns read in the form that the helpers of package store take.
func (s *Service) asking(ctx context.Context) store.Asking {
	return func(q store.Query) (store.Reply, error) { return s.read(ctx, q) }
}

// doOnce carries out an op, unless the call of ctx or a later one of its caller has taken effect. It fails if
// the store is full, and leaves other refusals to its caller.
func (s *Service) doOnce(ctx context.Context, op store.Op) (store.Answer, error) {
	call := idempotency.Of(ctx)
	op.Stamp = call.Stamp()
	answers, err := s.Coordinator.DoAll(ctx, storeWait, op)
	if err != nil {
		return store.Answer{}, err
	}
	answer, applied := store.Settle(&op, answers[0])
	call.Found(applied)
	return answer, fullError(answer)
}

// doAll carries out ops and waits for all of them. It returns the first error.
func (s *Service) doAll(ctx context.Context, all ...store.Op) error {
	for some := range slices.Chunk(all, store.MaxPage) { // clients share the connection to the writer
		wait := storeWait
		if slices.ContainsFunc(some, func(op store.Op) bool { return store.TraitsOf(op.Kind).Bulk }) {
			wait = deletionWait
		}
		answers, err := s.Coordinator.DoAll(ctx, wait, some...)
		for _, a := range answers {
			err = cmp.Or(err, refusalOf(a))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func refusalOf(a store.Answer) error {
	switch a.Code {
	case wire.OK, wire.Joined, wire.Left:
		return nil
	case wire.Gone:
		return admin.Errorf(admin.StatusNotFound, "there is no such message: it has expired, was never stored, or is not for this user")
	case wire.Refused:
		return wire.Errorf(wire.Refused, "the user has joined a group meanwhile, or the store is being upgraded")
	case wire.Full:
		return fullError(a)
	case wire.Forbidden:
		return admin.Errorf(admin.StatusForbidden, "the message or the conversation does not belong to this user").
			WithHint("only its sender can recall a message, and only a user of the conversation can mark it as read")
	}
	return &wire.Error{Code: a.Code}
}

// fullError returns nil unless an op has found the store full.
func fullError(answer store.Answer) error {
	if answer.Code != wire.Full {
		return nil
	}
	return wire.Errorf(wire.Full, "%s: see `imctl cluster health` and `imctl store quota`", store.LimitOf(answer))
}
