package server

import (
	"cmp"
	"context"
	"log/slog"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
)

// Handlers for back ends: messages, presence, groups, kicks, login tokens.

// maxReason limits the text for a client, in bytes. The reason travels in a frame's header.
const maxReason = 1024

func checkReason(reason string) error {
	if len(reason) > maxReason {
		return badRequest("field %q has %d bytes: at most %d", "reason", len(reason), maxReason)
	}
	return nil
}

func kick(r *request, q *admin.KickRequest) (admin.KickResult, error) {
	r.note("reason", q.Reason)
	id, err := r.client(r.in)
	if err := cmp.Or(err, checkReason(q.Reason)); err != nil {
		return admin.KickResult{}, err
	}
	res, err := r.service.Kick(r.ctx, id, q.Reason)
	if err == nil {
		r.note("node", res.Node, "epoch", uint64(res.Epoch))
	}
	return res, err
}

func ban(r *request, q *admin.BanRequest) (admin.Ban, error) {
	r.note("reason", q.Reason, "ttl_seconds", q.TTLSeconds)
	id, err := r.client(r.in)
	if err := cmp.Or(err, checkIsUser(id)); err != nil {
		return admin.Ban{}, err
	}
	return r.service.Ban(r.ctx, id, time.Duration(q.TTLSeconds)*time.Second, q.Reason)
}

func unban(r *request) (done, error) {
	r.note("tenant", r.in)
	id, err := r.client(r.in)
	if err != nil {
		return done{}, err
	}
	return done{}, r.service.Unban(r.ctx, id)
}

func listBans(r *request) ([]admin.Ban, error) {
	tenant := r.optionalTenant()
	if r.who.key != nil && r.who.key.OneTenant {
		tenant = &r.in
	}
	return r.service.Bans(r.ctx, tenant)
}

// page reads the parameters of a page of groups, members or services.
func (r *request) page() (q admin.GroupQuery, err error) {
	q.Tenant, q.Cursor = r.in, r.q.Get("cursor")
	if q.Limit, err = r.limit(); err == nil && len(q.Cursor) > wire.MaxTopicName {
		err = badRequest("parameter %q has %d bytes: at most %d", "cursor", len(q.Cursor), wire.MaxTopicName)
	}
	return q, cmp.Or(err, checkTenant(q.Tenant))
}

// group is the group in the path.
func (r *request) group(tenant string) (wire.Topic, error) {
	t := wire.Topic{Tenant: tenant, Kind: wire.TopicGroup, Name: r.params["group"]}
	if err := t.Validate(); err != nil {
		return t, badRequest("group: %v", err)
	}
	return t, nil
}

func groupMembers(r *request) (admin.GroupMembers, error) {
	q, err := r.page()
	t, errGroup := r.group(q.Tenant)
	lasting, errLasting := r.flag("lasting")
	if err := cmp.Or(err, errGroup, errLasting); err != nil {
		return admin.GroupMembers{}, err
	}
	q.Lasting = lasting
	return r.service.GroupMembers(r.ctx, t, q)
}

func closeGroup(r *request, q *admin.GroupCloseRequest) (admin.GroupClosed, error) {
	r.note("reason", q.Reason)
	t, err := r.group(r.in)
	if err := cmp.Or(err, checkReason(q.Reason)); err != nil {
		return admin.GroupClosed{}, err
	}
	res, err := r.service.CloseGroup(r.ctx, t, q.Reason)
	if err == nil {
		r.note("members", res.Count)
	}
	return res, err
}

func presenceOne(r *request) (admin.Presence, error) {
	id, err := r.client(r.in)
	if err != nil {
		return admin.Presence{}, err
	}
	all, err := r.service.Presence(r.ctx, []wire.ClientID{id})
	if err != nil {
		return admin.Presence{}, err
	}
	r.service.AddLastSeen(r.ctx, all)
	return all[0], nil
}

func presenceMany(r *request, q *admin.PresenceRequest) (admin.PresenceList, error) {
	ids, err := clientIDs("clients", r.in, q.Clients, admin.MaxPresence)
	if err != nil {
		return admin.PresenceList{}, err
	}
	all, err := r.service.Presence(r.ctx, ids)
	r.service.AddLastSeen(r.ctx, all)
	return admin.PresenceList{Clients: all}, err
}

func clientToken(r *request, q *admin.ClientTokenRequest) (admin.ClientToken, error) {
	r.note("client", q.Client)
	if q.Client == "" {
		return admin.ClientToken{}, badRequest(`field "client" is missing`).WithHint("name the client that is to log in with the token")
	}
	id, err := clientID(`field "client"`, r.in, q.Client)
	d, errTTL := ttl(q.TTLSeconds)
	if err := cmp.Or(err, errTTL); err != nil {
		return admin.ClientToken{}, err
	}
	r.note("ttl_seconds", d.Seconds())
	if q.Send != nil {
		r.note("send", strings.Join(*q.Send, " "))
	}
	if q.Join != nil {
		r.note("join", strings.Join(*q.Join, " "))
	}
	if q.Watch != nil {
		r.note("watch", strings.Join(*q.Watch, " "))
	}
	lists := auth.Lists{Send: q.Send, Join: q.Join, Watch: q.Watch}
	if q.Server {
		r.note("server", true)
		if refused := r.who.may(wire.ScopeAdmin); refused != nil { // a server reads every group, and may take any name
			return admin.ClientToken{}, refused
		}
		return r.service.ServerToken(r.ctx, id, d, lists)
	}
	return r.service.ClientToken(r.ctx, id, d, lists)
}

// sendGrace is how long a send may take beyond the message's own time-out.
const sendGrace = 2 * time.Second

const textAckOfStored = `field "ack" has no effect on a stored message: its result says that it is stored, and not that it was handled`

func sendMessage(r *request, q *admin.SendRequest) (admin.SendResult, error) {
	r.note("from", q.From, "to", q.To)
	if q.Kind != "" {
		r.note("kind", q.Kind)
	}
	var err error
	if q.Key, err = r.idempotencyKey(q.Key); err != nil {
		return admin.SendResult{}, err
	}
	m, err := checkMessage(r, q)
	if err != nil {
		return admin.SendResult{}, err
	}
	terms, err := termsOf(q, m.Refs)
	if err != nil {
		return admin.SendResult{}, err
	}
	r.note("id", m.ID.String(), "bytes", len(m.Payload))
	ctx, cancel := context.WithTimeout(r.Context(), m.Timeout+sendGrace)
	defer cancel()
	if !m.Keep {
		terms = nil
	}
	var res admin.SendResult
	if schedules(q) {
		res, err = schedule(ctx, r, q, m, terms)
	} else {
		res, err = r.service.SendMessage(ctx, m, q.Open, terms)
	}
	if err != nil {
		return admin.SendResult{}, err
	}
	r.note("outcome", res.Result)
	if m.Keep && m.Ack != wire.AckOwner { // the API has always allowed that, so it is no refusal
		res.Warning = textAckOfStored
		r.s.summary.Write(slog.LevelWarn, "ack", "an option is ignored", "hint", textAckOfStored)
	}
	switch {
	case q.Key != "":
		res.ID = cmp.Or(res.SeenID, res.ID)
	case q.ID == "":
		res = res.WithSeenID()
	case repeatsSeenID(q.ID, &m):
		res.ID = q.ID
	}
	return res, nil
}

func sendMany(r *request, q *admin.SendManyRequest) (admin.SendManyResult, error) {
	if err := r.refuseIdempotencyKey(`retry with the same "id", or store a message for each recipient with POST /v1/messages`); err != nil {
		return admin.SendManyResult{}, err
	}
	ids, err := clientIDs("to", r.in, q.To, admin.MaxRecipients)
	if err != nil {
		return admin.SendManyResult{}, err
	}
	m, err := checkMessage(r, &admin.SendRequest{
		From: q.From, To: ids[0].ID, Payload: q.Payload, PayloadB64: q.PayloadB64,
		Ack: q.Ack, TimeoutMS: q.TimeoutMS, ID: q.ID,
	})
	if err != nil {
		return admin.SendManyResult{}, err
	}
	r.note("from", q.From, "recipients", len(ids), "id", m.ID.String(), "bytes", len(m.Payload))
	ctx, cancel := context.WithTimeout(r.Context(), m.Timeout+sendGrace)
	defer cancel()
	out := admin.SendManyResult{ID: m.ID.String(), Results: r.service.SendToEach(ctx, m, ids)}
	for _, one := range out.Results {
		if one.Code == wire.Delivered {
			out.Delivered++
		}
	}
	switch {
	case q.ID == "":
		out = out.WithSeenID()
	case repeatsSeenID(q.ID, &m):
		out.ID = q.ID
		for i := range out.Results {
			out.Results[i].ID = q.ID
		}
	}
	r.note("delivered", out.Delivered)
	return out, nil
}
