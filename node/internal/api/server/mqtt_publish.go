package server

import (
	"cmp"
	"slices"
	"strings"

	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/node/internal/base/idempotency"
)

func publish(r *request, q *admin.PublishRequest) (admin.PublishResult, error) {
	r.note("from", q.From, "topic", q.Topic[:min(len(q.Topic), maxNotedTopic)], "retain", q.Retain)
	if err := r.refuseIdempotencyKey("a retry publishes again: put an id into the payload, by which subscribers recognize it"); err != nil {
		return admin.PublishResult{}, err
	}
	if q.Topic == "" {
		return admin.PublishResult{}, badRequest(`field "topic" is missing`).WithHint(`name the topic, as in {"topic":"home/lamp","payload":"on"}`)
	}
	if q.QoS > 2 {
		return admin.PublishResult{}, badRequest("field %q is %d: want 0, 1 or 2", "qos", q.QoS)
	}
	from, err := clientID(`field "from"`, r.in, cmp.Or(q.From, idempotency.DefaultFrom))
	if err != nil {
		return admin.PublishResult{}, err
	}
	content, err := payload(q.Payload, q.PayloadB64, r.s.cfg.MaxPayload)
	if err != nil {
		return admin.PublishResult{}, err
	}
	r.note("bytes", len(content))
	r.keepOnly(content)
	res, err := r.service.PublishMQTT(r.ctx, api.Publication{
		From: from, Topic: q.Topic, Payload: content, QoS: uint8(q.QoS), Retain: q.Retain, Properties: q.Properties,
	})
	if err == nil {
		r.note("outcome", res.Result)
	}
	return res, err
}

// maxNotedTopic is how many bytes of a topic the audit line has.
const maxNotedTopic = 256

func retainedValue(r *request) (admin.RetainedMessage, error) {
	if err := checkTenant(r.in); err != nil {
		return admin.RetainedMessage{}, err
	}
	return r.service.RetainedValue(r.ctx, r.in, r.params["topic"])
}

func deleteRetainedMatching(r *request) (done, error) {
	filter := r.q.Get("filter")
	r.note("tenant", r.in, "filter", filter)
	switch {
	case r.q.Has("topic"):
		return done{}, badRequest(`parameters "topic" and "filter" are both given`).WithHint("give one of them")
	case filter == "": // a # that is not escaped ends the URL
		return done{}, badRequest(`parameter "filter" is empty`).WithHint("%s", escapeWildcards)
	case slices.Contains(strings.Split(filter, "/"), " "): // a + that is not escaped arrives as a space
		return done{}, badRequest(`a level of parameter "filter" is a single space`).WithHint("%s", escapeWildcards)
	}
	if err := checkTenant(r.in); err != nil {
		return done{}, err
	}
	n, err := r.service.DeleteRetainedMatching(r.ctx, r.in, filter)
	r.note("deleted", n)
	return done{Deleted: new(uint32(n))}, err
}

const escapeWildcards = "in a URL, write # as %23 and + as %2B: ?filter=devices/%23"
