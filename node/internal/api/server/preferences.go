package server

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func setPreferences(r *request, q *admin.PreferenceChange) (any, error) {
	user, err := r.user()
	if err != nil {
		return nil, err
	}
	of, err := r.conversation(user)
	if err != nil {
		return nil, err
	}
	if q.Muted == nil && q.OwnData == nil {
		return nil, badRequest("the body sets nothing").WithHint("give muted, own_data or both")
	}
	if q.OwnData != nil {
		if err := wire.CheckOwnData(*q.OwnData); err != nil {
			return nil, badRequest("%v", err)
		}
	}
	return done{}, r.s.backend.SetPreferences(r.ctx, of, *q)
}

func unread(r *request, user wire.ClientID) (any, error) { return r.s.backend.Unread(r.ctx, user) }
