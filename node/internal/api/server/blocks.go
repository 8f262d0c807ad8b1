package server

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func listBlocked(r *request, user wire.ClientID) (any, error) {
	list, err := r.s.backend.Blocked(r.ctx, user)
	return admin.BlockList{User: user.ID, Tenant: user.Tenant, Blocked: list}, err
}

func setBlocked(blocked bool) handler {
	return ofUser(func(r *request, user wire.ClientID) (any, error) {
		other, err := clientID("path", user.Tenant, r.params["with"])
		if err != nil {
			return nil, err
		}
		return done{}, r.s.backend.SetBlocked(r.ctx, user, other.ID, blocked)
	})
}
