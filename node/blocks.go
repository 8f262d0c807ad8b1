package node

import (
	"context"

	"imroute/mesh/wire"
)

// SetBlocked and Blocked answer the frames about blocking. The gateway finds them by their names.

func (c clients) SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error {
	return c.n.ops.SetBlocked(ctx, user, other, blocked)
}

func (c clients) Blocked(ctx context.Context, user wire.ClientID) ([]string, error) {
	return c.n.ops.Blocked(ctx, user)
}
