package server

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// blockBackend is a Backend that knows whom users block.
type blockBackend interface {
	SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error
	Blocked(ctx context.Context, user wire.ClientID) ([]string, error)
}

func ofBlocks(f func(*request, blockBackend, wire.ClientID) (any, error)) handler {
	return ofUser(func(r *request, user wire.ClientID) (any, error) {
		b, ok := r.s.cfg.Backend.(blockBackend)
		if !ok {
			return nil, admin.Errorf(admin.StatusNotFound, "this server does not know blocking")
		}
		return f(r, b, user)
	})
}

func listBlocked(r *request, b blockBackend, user wire.ClientID) (any, error) {
	list, err := b.Blocked(r.ctx, user)
	return admin.BlockList{User: user.ID, Tenant: user.Tenant, Blocked: list}, err
}

func setBlocked(blocked bool) handler {
	return ofBlocks(func(r *request, b blockBackend, user wire.ClientID) (any, error) {
		other, err := clientID("path", user.Tenant, r.params["with"])
		if err != nil {
			return nil, err
		}
		return done{}, b.SetBlocked(r.ctx, user, other.ID, blocked)
	})
}
