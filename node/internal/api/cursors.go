package api

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// Cursor returns the position of the feed that is saved under a name.
func (s *Service) Cursor(ctx context.Context, name wire.ClientID) (admin.FeedCursor, error) {
	position, err := store.Cursor(s.asking(ctx), name)
	return admin.FeedCursor{Position: position}, err
}

// SetCursor saves a position of the feed under a name. A nil position deletes the cursor.
func (s *Service) SetCursor(ctx context.Context, name wire.ClientID, position *uint64) error {
	return s.revise(ctx, store.CursorOp(name, position))
}
