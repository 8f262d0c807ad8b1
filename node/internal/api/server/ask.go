package server

import (
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/quota"
	"imroute/node/internal/transport/handover"
)

func sendRequest(r *request, q *admin.Request) (admin.Reply, error) {
	r.note("from", q.From, "to", q.To)
	if q.Kind != "" {
		r.note("kind", q.Kind)
		if q.Kind != wire.ToClient.String() && q.Kind != wire.ToService.String() {
			return admin.Reply{}, badRequest("field %q is %.40q: want client or service", "kind", q.Kind).
				WithHint("a request has one reply; a client id without a device reaches all devices of that user")
		}
	}
	m, err := checkMessage(r, &admin.SendRequest{
		From: q.From, Kind: q.Kind, To: q.To, Payload: q.Payload, PayloadB64: q.PayloadB64, TimeoutMS: q.TimeoutMS,
	})
	if err != nil {
		return admin.Reply{}, err
	}
	if q.Key, err = r.idempotencyKey(q.Key); err != nil {
		return admin.Reply{}, err
	}
	var key uint64
	if q.Key != "" {
		if key = keyNumber(q.Key); m.Kind == wire.ToService {
			return admin.Reply{}, badRequest(`field "key" is not for a service: %s`, handover.TextNoKeys)
		}
	}
	reply, err := r.service.Request(r.Context(), m, q.Once, key) // that context ends when the caller hangs up
	if err != nil {
		return reply, err
	}
	r.note("id", reply.ID, "bytes", len(m.Payload), "outcome", reply.Result)
	r.bodyRoom.Release()
	if !r.roomForReply(&reply) {
		return admin.Reply{
			Result: wire.Unknown.String(), Code: wire.Unknown, ID: reply.ID, From: reply.From, RTTUS: reply.RTTUS,
			Text: "the request was answered, but the reply was dropped: " + errNoRoom.Text,
		}, nil
	}
	return reply, nil
}

// roomForReply waits until a large reply may be encoded, because a slow caller then keeps it in memory twice.
func (r *request) roomForReply(reply *admin.Reply) bool {
	size := len(reply.Text)
	if text := cmp.Or(reply.Payload, reply.PayloadB64); text != nil {
		size += len(*text)
	}
	if 2*size <= quota.Small {
		return true
	}
	ctx, cancel := context.WithTimeout(r.Context(), r.s.cfg.RoomWait)
	defer cancel()
	var err error
	r.pageRoom, err = r.s.pages.Take(ctx, 2*size)
	return err == nil
}
