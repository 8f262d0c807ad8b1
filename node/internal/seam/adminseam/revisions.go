package adminseam

import (
	"context"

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
