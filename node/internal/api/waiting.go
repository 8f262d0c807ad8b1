package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// waitingMessages counts the stored messages that a client's user has not read. It returns nil if there are none.
func (s *Service) waitingMessages(ctx context.Context, c wire.ClientID) *admin.WaitingMessages {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the route matters more
	defer cancel()
	reply, err := s.Coordinator.Read(ctx, store.QuestionOf(store.SyncQuery{Tenant: c.Tenant, User: c.User(), Most: store.BadgeHeads}))
	if err != nil {
		return &admin.WaitingMessages{Error: err.Error()}
	}
	waiting := admin.WaitingMessages{More: len(reply.Heads) == store.BadgeHeads}
	for _, h := range reply.Heads {
		waiting.Count += uint32(h.Unread)
		waiting.More = waiting.More || h.Unread == store.MaxUnread
	}
	if waiting == (admin.WaitingMessages{}) {
		return nil
	}
	return &waiting
}
