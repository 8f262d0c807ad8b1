package server

import (
	"cmp"

	"imroute/node/admin"
)

func mqttSessions(r *request) (any, error) {
	q, err := r.page()
	if err != nil {
		return nil, err
	}
	return r.s.backend.MQTTSessions(r.ctx, q)
}

func deleteMQTTSession(r *request) (any, error) {
	r.note("tenant", r.in)
	id, err := r.client(r.in)
	if err != nil {
		return nil, err
	}
	return done{}, r.s.backend.DeleteMQTTSession(r.ctx, id)
}

// retained does not use request.page, because its cursors are as long as topics.
func retained(r *request) (any, error) {
	limit, err := r.limit()
	payloads, errPayloads := r.flag("payloads")
	if err := cmp.Or(err, errPayloads, checkTenant(r.in)); err != nil {
		return nil, err
	}
	q := admin.GroupQuery{Tenant: r.in, Cursor: r.q.Get("cursor"), Limit: limit}
	return r.s.backend.Retained(r.ctx, r.q.Get("filter"), q, payloads)
}

func deleteRetained(r *request) (any, error) {
	if r.q.Has("filter") {
		return deleteRetainedMatching(r)
	}
	topic := r.q.Get("topic")
	r.note("tenant", r.in)
	r.note("topic", topic)
	if topic == "" {
		return nil, badRequest(`parameter "topic" is missing`).WithHint("name the topic: ?topic=a%%2Fb, or several: ?filter=a%%2F%%23")
	}
	if err := checkTenant(r.in); err != nil {
		return nil, err
	}
	return done{}, r.s.backend.DeleteRetained(r.ctx, r.in, topic)
}

func filters(r *request) (any, error) {
	q, err := r.page()
	if err != nil {
		return nil, err
	}
	return r.s.backend.Filters(r.ctx, q)
}
