package server

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
)

// ofCursor turns a call about the cursor in the path into a handler.
func ofCursor[Q, R any](f func(*request, wire.ClientID, *Q) (R, error)) handler {
	return body(func(r *request, q *Q) (none R, _ error) {
		r.note("tenant", r.in)
		name, err := clientID("path", r.in, r.params["name"])
		if err != nil {
			return none, err
		}
		if name.User() != name.ID {
			return none, badRequest("path: the cursor's name %q has a slash", name.ID)
		}
		return f(r, name, q)
	})
}

func getCursor(r *request, name wire.ClientID, _ *struct{}) (admin.FeedCursor, error) {
	return r.service.Cursor(r.ctx, name)
}

func setCursor(r *request, name wire.ClientID, q *admin.FeedCursor) (done, error) {
	if q.Position == nil {
		return done{}, badRequest(`field "position" is missing`).WithHint(`give the "next" of a page of the feed`)
	}
	return done{}, r.service.SetCursor(r.ctx, name, q.Position)
}

func deleteCursor(r *request, name wire.ClientID, _ *struct{}) (done, error) {
	return done{}, r.service.SetCursor(r.ctx, name, nil)
}
