package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// Imported is an admin.ImportedMessage that has been checked.
type Imported struct {
	Key, From string
	Kind      wire.Kind
	To        string
	Time      time.Time
	Payload   []byte
}

// Import stores messages of another system. They share this node's line, so they keep their order.
func (s *Service) Import(ctx context.Context, tenant string, messages []Imported) (out admin.ImportResult, _ error) {
	ops := make([]store.Op, len(messages))
	for i, m := range messages {
		op := store.Op{Tenant: tenant, From: m.From, To: store.AddressOf(m.Kind, m.To), Payload: m.Payload}
		ops[i] = store.ImportOf(op, m.Key, m.Time)
	}
	answers, err := s.Coordinator.DoAll(ctx, storeWait, ops...)
	if err != nil {
		return out, err
	}
	for i, answer := range answers {
		switch answer.Code {
		case wire.Stored, wire.Gone:
			out.Messages = append(out.Messages, admin.ImportedAs{Seq: uint64(answer.Seq)})
		case wire.BadRequest:
			return out, admin.Errorf(admin.StatusConflict, "messages[%d]: its author has used this key with another time or conversation", i)
		case wire.Full:
			return out, wire.Errorf(wire.Full, "messages[%d]: %s: see `imctl cluster health` and `imctl store quota`", i, store.LimitOf(answer))
		default:
			return out, wire.Errorf(answer.Code, "messages[%d] was not stored", i)
		}
	}
	return out, nil
}
