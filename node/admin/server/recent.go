package server

import (
	"context"

	"imroute/node/admin"
)

// recentBackend is a Backend that keeps the figures of the last hour.
type recentBackend interface {
	Recent(ctx context.Context) (admin.Recent, error)
}

func recent(r *request) (any, error) {
	b, ok := r.s.cfg.Backend.(recentBackend)
	if !ok {
		return nil, admin.Errorf(admin.StatusNotFound, "this server keeps no figures")
	}
	return b.Recent(r.ctx)
}
