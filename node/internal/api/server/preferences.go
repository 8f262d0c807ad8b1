package server

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func setPreferences(r *request, q *admin.PreferenceChange) (done, error) {
	user, err := r.user()
	if err != nil {
		return done{}, err
	}
	of, err := r.conversation(user)
	if err != nil {
		return done{}, err
	}
	if q.Muted == nil && q.OwnData == nil {
		return done{}, badRequest("the body sets nothing").WithHint("give muted, own_data or both")
	}
	if q.OwnData != nil {
		if err := wire.CheckOwnData(*q.OwnData); err != nil {
			return done{}, badRequest("%v", err)
		}
	}
	return done{}, r.service.SetPreferences(r.ctx, of, *q)
}

func unread(r *request, user wire.ClientID) (admin.UnreadCount, error) {
	return r.service.Unread(r.ctx, user)
}
