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
	var setAside []store.IndexEntry
	if err == nil {
		setAside, err = store.ReadIndex(s.asking(ctx), store.SetAsideOf(c, 0), store.MaxPage)
	}
	if err != nil {
		return &admin.WaitingMessages{Error: err.Error()}
	}
	waiting := admin.WaitingMessages{More: len(reply.Heads) == store.BadgeHeads, SetAside: uint32(len(setAside))}
	for _, h := range reply.Heads {
		waiting.Count += uint32(h.Unread)
		waiting.More = waiting.More || h.Unread == store.MaxUnread
	}
	if waiting == (admin.WaitingMessages{}) {
		return nil
	}
	return &waiting
}
