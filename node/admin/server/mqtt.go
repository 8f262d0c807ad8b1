package server

import (
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// mqttBackend is a Backend that stores sessions and retained messages. It checks topics, filters and
// cursors.
type mqttBackend interface {
	MQTTSessions(ctx context.Context, q admin.GroupQuery) (admin.MQTTSessionPage, error)
	DeleteMQTTSession(ctx context.Context, client wire.ClientID) error
	Retained(ctx context.Context, filter string, q admin.GroupQuery) (admin.RetainedPage, error)
	DeleteRetained(ctx context.Context, tenant, topic string) error
}

// ofMQTT turns a function that needs such a backend into a handler.
func ofMQTT(f func(mqttBackend, *request) (any, error)) handler {
	return noBody(func(r *request) (any, error) {
		b, ok := r.s.cfg.Backend.(mqttBackend)
		if !ok {
			return nil, admin.Errorf(admin.StatusNotFound, "this server has no MQTT")
		}
		return f(b, r)
	})
}

func mqttSessions(b mqttBackend, r *request) (any, error) {
	q, err := r.page()
	if err != nil {
		return nil, err
	}
	return b.MQTTSessions(r.ctx, q)
}

func deleteMQTTSession(b mqttBackend, r *request) (any, error) {
	r.note("tenant", r.in)
	id, err := r.client(r.in)
	if err != nil {
		return nil, err
	}
	return done{}, b.DeleteMQTTSession(r.ctx, id)
}

// retained does not use request.page, because its cursors are as long as topics.
func retained(b mqttBackend, r *request) (any, error) {
	limit, err := r.limit()
	if err := cmp.Or(err, checkTenant(r.in)); err != nil {
		return nil, err
	}
	return b.Retained(r.ctx, r.q.Get("filter"), admin.GroupQuery{Tenant: r.in, Cursor: r.q.Get("cursor"), Limit: limit})
}

func deleteRetained(b mqttBackend, r *request) (any, error) {
	topic := r.q.Get("topic")
	r.note("tenant", r.in)
	r.note("topic", topic)
	if topic == "" {
		return nil, badRequest(`parameter "topic" is missing`).WithHint("name the topic: ?topic=a%%2Fb")
	}
	if err := checkTenant(r.in); err != nil {
		return nil, err
	}
	return done{}, b.DeleteRetained(r.ctx, r.in, topic)
}
