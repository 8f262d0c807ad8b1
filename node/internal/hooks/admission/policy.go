package admission

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/hooks"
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
	return h.Hooks.Message(ctx, hooks.PendingMessage(m))
}

func (h forPolicy) Join(ctx context.Context, j access.PendingJoin) (access.Consent, *wire.Error) {
	return h.Hooks.Join(ctx, hooks.PendingJoin(j))
}
