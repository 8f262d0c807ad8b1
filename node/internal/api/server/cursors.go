package server

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
)

// ofCursor turns a call about the cursor in the path into a handler.
func ofCursor[Q any](f func(*request, wire.ClientID, *Q) (any, error)) handler {
	return body(func(r *request, q *Q) (any, error) {
		r.note("tenant", r.in)
		name, err := clientID("path", r.in, r.params["name"])
		if err != nil {
			return nil, err
		}
		if name.User() != name.ID {
			return nil, badRequest("path: the cursor's name %q has a slash", name.ID)
		}
		return f(r, name, q)
	})
}

func getCursor(r *request, name wire.ClientID, _ *struct{}) (any, error) {
	return r.s.backend.Cursor(r.ctx, name)
}

func setCursor(r *request, name wire.ClientID, q *admin.FeedCursor) (any, error) {
	if q.Position == nil {
		return nil, badRequest(`field "position" is missing`).WithHint(`give the "next" of a page of the feed`)
	}
	return done{}, r.s.backend.SetCursor(r.ctx, name, q.Position)
}

func deleteCursor(r *request, name wire.ClientID, _ *struct{}) (any, error) {
	return done{}, r.s.backend.SetCursor(r.ctx, name, nil)
}
