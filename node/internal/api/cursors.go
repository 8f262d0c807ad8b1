package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// Cursor returns the position of the feed that is saved under a name.
func (a *Calls) Cursor(ctx context.Context, name wire.ClientID) (admin.FeedCursor, error) {
	ask := func(q store.Query) (store.Reply, error) { return a.Coordinator.Read(ctx, store.QuestionOf(q)) }
	position, err := store.Cursor(ask, name)
	return admin.FeedCursor{Position: position}, err
}

// SetCursor saves a position of the feed under a name. A nil position deletes the cursor.
func (a *Calls) SetCursor(ctx context.Context, name wire.ClientID, position *uint64) error {
	return a.revise(ctx, store.CursorOp(name, position))
}
