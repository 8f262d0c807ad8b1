package session

import (
	"context"

	"imroute/mesh/wire"
)

// SetBlocked and Blocked answer the frames about blocking.

func (c *Clients) SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error {
	return c.Blocks.SetBlocked(ctx, user, other, blocked)
}

func (c *Clients) Blocked(ctx context.Context, user wire.ClientID) ([]string, error) {
	return c.Blocks.Blocked(ctx, user)
}

// BlockLists has whom each user blocks. *ops.Ops implements it.
type BlockLists interface {
	SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error
	Blocked(ctx context.Context, user wire.ClientID) ([]string, error)
}
