package server

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func listBlocked(r *request, user wire.ClientID) (admin.BlockList, error) {
	list, err := r.service.Blocked(r.ctx, user)
	return admin.BlockList{User: user.ID, Tenant: user.Tenant, Blocked: list}, err
}

func setBlocked(blocked bool) handler {
	return ofUser(func(r *request, user wire.ClientID) (done, error) {
		other, err := clientID("path", user.Tenant, r.params["with"])
		if err != nil {
			return done{}, err
		}
		return done{}, r.service.SetBlocked(r.ctx, user, other.ID, blocked)
	})
}
