package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// SetPreferences changes a user's preferences for a conversation.
func (s *Service) SetPreferences(ctx context.Context, of admin.ConversationRef, change admin.PreferenceChange) error {
	answer, err := s.doOnce(ctx, store.Preference(change).Op(of.Tenant, of.User, store.AddressOf(of.Kind, of.With)))
	switch {
	case err != nil || answer.Code == wire.OK:
		return err
	case answer.Code == wire.Forbidden:
		return admin.Errorf(admin.StatusNotFound, "%s", store.NoSuchConversation)
	}
	return &wire.Error{Code: answer.Code}
}

// Unread returns a user's total of unread messages.
func (s *Service) Unread(ctx context.Context, user wire.ClientID) (admin.UnreadCount, error) {
	unread, err := s.Coordinator.Unread(ctx, user)
	return admin.UnreadCount{User: user.ID, Tenant: user.Tenant, Unread: uint32(unread)}, err
}

// AddLastSeen completes the users who are offline.
func (s *Service) AddLastSeen(ctx context.Context, all []admin.Presence) {
	var offline []wire.ClientID
	for _, p := range all {
		if !p.Online {
			offline = append(offline, wire.ClientID{Tenant: p.Tenant, ID: p.Client})
		}
	}
	seen := s.Seen.LastSeen(ctx, offline)
	for i, p := range all {
		if ms := seen[wire.ClientID{Tenant: p.Tenant, ID: p.Client}]; ms != 0 {
			all[i].LastSeen = time.UnixMilli(ms).UTC()
		}
	}
}
