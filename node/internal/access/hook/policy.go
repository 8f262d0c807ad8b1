package hook

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/backend"
	"imroute/node/internal/access"
)

// ForPolicy returns the hooks as the policy asks them, or nil if h is nil.
func (h *Hooks) ForPolicy() access.Hooks {
	if h == nil {
		return nil
	}
	return forPolicy{h}
}

type forPolicy struct{ *Hooks }

func (h forPolicy) Message(ctx context.Context, m access.PendingMessage) ([]byte, *wire.Error) {
	return h.Hooks.Message(ctx, backend.PendingMessage(m))
}

func (h forPolicy) Join(ctx context.Context, j access.PendingJoin) *wire.Error {
	return h.Hooks.Join(ctx, backend.PendingJoin(j))
}
