package api

import (
	"context"
	"encoding/base64"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// SetReaction sets or removes a user's reaction.
func (s *Service) SetReaction(ctx context.Context, of admin.ConversationRef, seq uint64, key string, set bool) error {
	kind := store.Unreact
	if set {
		if err := s.checkGrant(ctx, of); err != nil {
			return err
		}
		kind = store.React
	}
	return s.revise(ctx, revisionOf(kind, of, seq, []byte(key)))
}

// Reactions returns a page of who has reacted to a message.
func (s *Service) Reactions(ctx context.Context, of admin.ConversationRef, seq uint64, q admin.ReactionQuery) (admin.ReactionPage, error) {
	var out admin.ReactionPage
	cursor, err := base64.RawURLEncoding.DecodeString(q.Cursor)
	if err != nil {
		return out, admin.Errorf(admin.StatusBadRequest, `parameter "cursor" is not the "next" of an earlier page`)
	}
	if err := s.checkGrant(ctx, of); err != nil {
		return out, err
	}
	ask := store.ReactorsQuery{
		Namespace: store.Namespace{Tenant: of.Tenant, User: of.User, With: store.AddressOf(of.Kind, of.With)},
		Seq:       store.Seq(seq), Key: q.Key, Limit: q.Limit,
	}
	ask.After.Key, ask.After.User, _ = strings.Cut(string(cursor), "\x00")
	page, found, err := ask.Ask(s.asking(ctx))
	if err != nil {
		return out, err
	}
	if !found {
		return out, revisionRefusal(store.React, store.Answer{Code: wire.Gone})
	}
	for _, r := range page {
		out.Reactions = append(out.Reactions, admin.UserReaction{Key: r.Key, User: r.User})
		if len(out.Reactions) == q.Limit {
			out.Next = base64.RawURLEncoding.EncodeToString([]byte(r.Key + "\x00" + r.User))
		}
	}
	return out, nil
}
