package adminseam

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// Reviser is the part of Backend that changes stored messages. It keeps the payloads. *chat.Calls implements it.
type Reviser interface {
	Edit(ctx context.Context, of admin.ConversationRef, seq uint64, payload []byte) error
	Append(ctx context.Context, of admin.ConversationRef, seq uint64, p admin.Piece) error
	SetReaction(ctx context.Context, of admin.ConversationRef, seq uint64, key string, set bool) error
	Reactions(ctx context.Context, of admin.ConversationRef, seq uint64, q admin.ReactionQuery) (admin.ReactionPage, error)
}

var errNoRevisions = missing("this server has no messages that change")

func (plain) Edit(context.Context, admin.ConversationRef, uint64, []byte) error {
	return errNoRevisions
}

func (plain) SetReaction(context.Context, admin.ConversationRef, uint64, string, bool) error {
	return errNoRevisions
}

func (plain) Reactions(context.Context, admin.ConversationRef, uint64, admin.ReactionQuery) (admin.ReactionPage, error) {
	return admin.ReactionPage{}, errNoRevisions
}

func (plain) Append(context.Context, admin.ConversationRef, uint64, admin.Piece) error {
	return errNoRevisions
}

type openKey struct{}

// WithOpen marks the context of a Backend.Send whose message will grow. server.Message can get no new field.
func WithOpen(ctx context.Context) context.Context { return context.WithValue(ctx, openKey{}, true) }

// IsOpen is the reverse of WithOpen.
func IsOpen(ctx context.Context) bool { return ctx.Value(openKey{}) != nil }

type termsKey struct{}

// WithTerms is WithOpen for the terms of a stored message.
func WithTerms(ctx context.Context, t *wire.Terms) context.Context {
	return context.WithValue(ctx, termsKey{}, t)
}

// TermsOf is the reverse of WithTerms. It may return nil.
func TermsOf(ctx context.Context) *wire.Terms {
	t, _ := ctx.Value(termsKey{}).(*wire.Terms)
	return t
}
