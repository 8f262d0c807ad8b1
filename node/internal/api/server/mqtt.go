package server

import (
	"cmp"

	"imroute/node/admin"
)

func deleteMQTTSession(r *request) (done, error) {
	r.note("tenant", r.in)
	id, err := r.client(r.in)
	if err != nil {
		return done{}, err
	}
	return done{}, r.service.DeleteMQTTSession(r.ctx, id)
}

// retained does not use request.page, because its cursors are as long as topics.
func retained(r *request) (admin.RetainedPage, error) {
	limit, err := r.limit()
	payloads, errPayloads := r.flag("payloads")
	if err := cmp.Or(err, errPayloads, checkTenant(r.in)); err != nil {
		return admin.RetainedPage{}, err
	}
	q := admin.GroupQuery{Tenant: r.in, Cursor: r.q.Get("cursor"), Limit: limit}
	return r.service.Retained(r.ctx, r.q.Get("filter"), q, payloads)
}

func deleteRetained(r *request) (done, error) {
	if r.q.Has("filter") {
		return deleteRetainedMatching(r)
	}
	topic := r.q.Get("topic")
	r.note("tenant", r.in)
	r.note("topic", topic)
	if topic == "" {
		return done{}, badRequest(`parameter "topic" is missing`).WithHint("name the topic: ?topic=a%%2Fb, or several: ?filter=a%%2F%%23")
	}
	if err := checkTenant(r.in); err != nil {
		return done{}, err
	}
	return done{}, r.service.DeleteRetained(r.ctx, r.in, topic)
}
