package server

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api/chat"
)

// ofCursor turns a call about the cursor in the path into a handler.
func ofCursor[Q any](f func(*request, *chat.Calls, wire.ClientID, *Q) (any, error)) handler {
	return body(func(r *request, q *Q) (any, error) {
		r.note("tenant", r.in)
		name, err := clientID("path", r.in, r.params["name"])
		if err != nil {
			return nil, err
		}
		if name.User() != name.ID {
			return nil, badRequest("path: the cursor's name %q has a slash", name.ID)
		}
		calls, err := r.chat()
		if err != nil {
			return nil, err
		}
		return f(r, calls, name, q)
	})
}

func getCursor(r *request, calls *chat.Calls, name wire.ClientID, _ *struct{}) (any, error) {
	return calls.Cursor(r.ctx, name)
}

func setCursor(r *request, calls *chat.Calls, name wire.ClientID, q *admin.FeedCursor) (any, error) {
	if q.Position == nil {
		return nil, badRequest(`field "position" is missing`).WithHint(`give the "next" of a page of the feed`)
	}
	return done{}, calls.SetCursor(r.ctx, name, q.Position)
}

func deleteCursor(r *request, calls *chat.Calls, name wire.ClientID, _ *struct{}) (any, error) {
	return done{}, calls.SetCursor(r.ctx, name, nil)
}
