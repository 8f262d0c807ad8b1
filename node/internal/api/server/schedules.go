package server

import (
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// schedules reports whether a request schedules its message, or removes a scheduled one.
func schedules(q *admin.SendRequest) bool {
	return q.Schedule != "" || !q.Due.IsZero() || q.Unschedule != ""
}

// schedule checks the fields of such a request, and carries it out. m is its message.
func schedule(ctx context.Context, r *request, q *admin.SendRequest, m api.Message, terms *wire.Terms) (none admin.SendResult, _ error) {
	when := api.Scheduling{Key: cmp.Or(q.Schedule, q.Unschedule), Due: q.Due}
	switch {
	case q.Unschedule != "" && (q.Schedule != "" || !q.Due.IsZero() || len(m.Payload) > 0 || q.Data != "" || q.Key != ""):
		return none, badRequest(`field "unschedule" takes no "schedule", "due", "payload", "data" or "key"`)
	case q.Open || len(q.Refs) > 0:
		return none, badRequest(`a scheduled message takes neither "open" nor "refs"`)
	case when.Key == "":
		return none, badRequest(`field "due" needs "schedule"`).WithHint("give a key, by which the message can be replaced or removed")
	case q.Schedule != "" && q.Due.IsZero():
		return none, badRequest(`field "schedule" needs "due", which is missing or zero`).WithHint("give a time such as 2030-01-02T15:04:05Z")
	}
	if err := wire.CheckScheduleKey(when.Key); err != nil {
		return none, badRequest("%v", err)
	}
	r.note("schedule", when.Key)
	return r.service.Schedule(ctx, m, terms, when)
}
