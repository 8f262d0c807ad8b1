package server

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api/chat"
	"imroute/node/internal/seam/adminseam"
)

// chat returns what answers the calls that are newer than Backend.
func (r *request) chat() (*chat.Calls, error) {
	if calls := chat.CallsOf(r.s.cfg.Chat); calls != nil {
		return calls.For(r.call), nil
	}
	return nil, admin.Errorf(admin.StatusNotFound, "this server does not have this call")
}

// changes returns what carries out the request's changes in their order. A program's own Backend knows no order.
func (r *request) changes() chat.Changes {
	if calls, err := r.chat(); err == nil {
		return chat.AllChanges(calls)
	}
	type released = Backend
	return struct {
		released
		adminseam.Backend
	}{r.s.cfg.Backend, r.s.more}
}

// send sends one message. A program's own Backend knows neither streams nor terms.
func (r *request) send(ctx context.Context, m Message, open bool, terms *wire.Terms) (admin.SendResult, error) {
	if calls := chat.CallsOf(r.s.cfg.Chat); calls != nil {
		return calls.SendMessage(ctx, chat.Message(m), open, terms)
	}
	return r.s.cfg.Backend.Send(ctx, m)
}
