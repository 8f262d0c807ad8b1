package server

import (
	"cmp"

	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/node/internal/base/idempotency"
)

func listFailed(r *request) (admin.FailedMessages, error) {
	of := admin.FailedSelection{Tenant: r.in, Client: r.q.Get("client")}
	if r.q.Has("prefix") || of.Client == "" {
		of.Prefix = new(r.q.Get("prefix"))
	}
	limit, err := r.limit()
	if err := cmp.Or(err, checkFailedSelection(of, "parameter")); err != nil {
		return admin.FailedMessages{}, err
	}
	return r.service.FailedMessages(r.ctx, of, r.q.Get("cursor"), limit)
}

// checkFailedSelection names what is wrong as a field or a parameter.
func checkFailedSelection(of admin.FailedSelection, what string) error {
	switch {
	case (of.Prefix == nil) == (of.Client == ""):
		return badRequest(`give either the %s "client" or "prefix"`, what).WithHint("an empty prefix stands for all ids")
	case of.Prefix != nil && of.At != 0:
		return badRequest(`%s "at" needs "client"`, what)
	}
	return checkIDs(admin.IDSelection{Tenant: of.Tenant, Client: of.Client, Prefix: of.Prefix}, what)
}

func resolveFailed(retry bool) handler {
	return body(func(r *request, of *admin.FailedSelection) (admin.FailedCount, error) {
		of.Tenant = r.in
		if of.Prefix != nil {
			r.note("prefix", *of.Prefix)
		} else {
			r.note("client", of.Client)
		}
		if err := checkFailedSelection(*of, "field"); err != nil {
			return admin.FailedCount{}, err
		}
		if retry {
			return r.service.RetryJobs(r.ctx, api.FailedJobs(*of))
		}
		return r.service.DiscardJobs(r.ctx, api.FailedJobs(*of))
	})
}

func messageStatus(r *request) (admin.MessageStatus, error) {
	return askAboutMessage(r, &admin.KeyedMessage{From: r.q.Get("from"), To: r.q.Get("to"), Key: r.q.Get("key")}, "parameter", false)
}

func cancelMessage(r *request, q *admin.KeyedMessage) (admin.MessageStatus, error) {
	r.note("to", q.To)
	return askAboutMessage(r, q, "field", true)
}

func askAboutMessage(r *request, q *admin.KeyedMessage, what string, cancel bool) (admin.MessageStatus, error) {
	switch {
	case q.To == "":
		return admin.MessageStatus{}, badRequest(`%s "to" is missing`, what)
	case q.Key == "":
		return admin.MessageStatus{}, badRequest(`%s "key" is missing`, what).WithHint("only a message that was sent with a key can be found")
	}
	from, errFrom := clientID(what+` "from"`, r.in, cmp.Or(q.From, idempotency.DefaultFrom))
	_, errTo := clientID(what+` "to"`, r.in, q.To)
	if err := cmp.Or(errFrom, errTo); err != nil {
		return admin.MessageStatus{}, err
	}
	return r.service.MessageStatus(r.ctx, from, q.To, keyNumber(q.Key), cancel)
}
