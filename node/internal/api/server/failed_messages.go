package server

import (
	"cmp"

	"imroute/mesh/wire"
	"imroute/node/admin"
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

// resolveFailed leaves the jobs that are still failing to callers with the scope admin, as the routes for jobs do.
func resolveFailed(resolve jobsResolver) handler {
	return body(func(r *request, of *admin.FailedSelection) (admin.FailedCount, error) {
		of.Tenant = r.in
		if err := checkFailedSelection(*of, "field"); err != nil {
			return admin.FailedCount{}, err
		}
		q := admin.JobSelection{Client: of.Client, Prefix: of.Prefix, At: of.At, State: admin.JobsFailed}
		if r.who.may(wire.ScopeAdmin) != nil {
			q.State = admin.JobsSetAside
		}
		return resolveJobs(r, &q, resolve)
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
