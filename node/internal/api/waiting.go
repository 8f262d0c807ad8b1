package api

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// waitingMessages counts a client's jobs, or the stored messages that its user has not read, whichever are more.
// It returns nil if there are none.
// The store keeps that total for a user with many conversations, so none of the direct ones is read.
func (s *Service) waitingMessages(ctx context.Context, c wire.ClientID) *admin.WaitingMessages {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the route matters more
	defer cancel()
	reply, err := s.Coordinator.Read(ctx, store.QuestionOf(store.BadgeQuery(c.Tenant, c.User())))
	var setAside []store.IndexEntry
	if err == nil {
		setAside, err = store.ReadIndex(s.asking(ctx), store.SetAsideOf(c), store.MaxPage)
	}
	var jobs []store.IndexEntry
	if err == nil {
		jobs, err = store.ReadIndex(s.asking(ctx), store.JobsOf(c), store.MaxUnread)
	}
	if err != nil {
		return &admin.WaitingMessages{Error: err.Error()}
	}
	waiting := admin.WaitingMessages{Count: uint32(max(store.Badge(reply.Heads), len(jobs))), SetAside: uint32(len(setAside))}
	waiting.More = len(reply.Heads) >= store.BadgeHeads || len(jobs) >= store.MaxUnread ||
		slices.ContainsFunc(reply.Heads, func(h store.Head) bool { return !h.Muted && h.Unread >= store.MaxUnread })
	if waiting == (admin.WaitingMessages{}) {
		return nil
	}
	return &waiting
}
