package server

import (
	"context"

	"imroute/node/admin"
)

func (f *fake) Edit(ctx context.Context, of admin.ConversationRef, seq uint64, payload []byte) error {
	return f.called(ctx, "Edit", of, seq, string(payload))
}

func (f *fake) SetReaction(ctx context.Context, of admin.ConversationRef, seq uint64, key string, set bool) error {
	return f.called(ctx, "SetReaction", of, seq, key, set)
}

var someReactions = admin.ReactionPage{Reactions: []admin.UserReaction{{Key: "+1", User: "bob"}}, Next: "more"}

func (f *fake) Reactions(ctx context.Context, of admin.ConversationRef, seq uint64, q admin.ReactionQuery) (admin.ReactionPage, error) {
	return someReactions, f.called(ctx, "Reactions", of, seq, q)
}

func (f *fake) Append(ctx context.Context, of admin.ConversationRef, seq uint64, p admin.Piece) error {
	return f.called(ctx, "Append", of, seq, p)
}
