package server

import (
	"cmp"
	"context"
	"math"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// idsQuery has the parameters that request.idPage reads.
const idsQuery = "client prefix kind " + pageQuery

// idRoutes are about what the store keeps for ids: their states, jobs and schedules.
func idRoutes() []route {
	return []route{
		{
			endpoint: "GET /v1/states", query: idsQuery, scope: wire.ScopeHistory, handler: noBody(listStates),
			id: "listStates", summary: "One page of the ids that have a state: all, those with a prefix, or those of a kind",
		},
		{
			endpoint: "GET /v1/states/{client}", query: "tenant", scope: wire.ScopeHistory, page: true, handler: noBody(getState),
			id: "getState", summary: "The state of an id, without opening the id",
		},
		{
			endpoint: "PUT /v1/states/{client}", query: "tenant", action: "state.replace", payloads: true, handler: body(replaceState),
			id: "replaceState", summary: "Replace the state of an id, and take the id from its holder", example: `{"value":"{\"Balance\":5}"}`,
		},
		{
			endpoint: "DELETE /v1/ids/{client}", query: "tenant", action: "id.delete", long: true, handler: noBody(deleteID),
			id: "deleteClientData", summary: "Remove the state, the jobs and the schedules of an id, but not what it has sent; may be retried",
		},
		{
			endpoint: "GET /v1/jobs", query: "state at key from " + idsQuery, scope: wire.ScopeHistory, page: true, handler: noBody(listJobs),
			id: "listJobs", summary: "One page of the jobs of an id, a prefix or a kind. state is all, waiting, failing, set_aside or failed",
		},
		{
			endpoint: "POST /v1/jobs/retry", action: "job.retry", long: true, handler: body(retryJobs),
			id: "retryJobs", summary: "Try jobs that are failing or set aside again now", example: `{"prefix":"order-"}`,
		},
		{
			endpoint: "POST /v1/jobs/discard", action: "job.discard", long: true, handler: body(discardJobs),
			id: "discardJobs", summary: "End jobs as failed, also those that only wait", example: `{"client":"order-17","state":"failed"}`,
		},
		{
			endpoint: "GET /v1/schedules", query: idsQuery, scope: wire.ScopeHistory, page: true, handler: noBody(listSchedules),
			id: "listSchedules", summary: "One page of the messages that are scheduled for an id, a prefix or a kind",
		},
		{
			endpoint: "POST /v1/schedules/discard", action: "schedule.discard", long: true, handler: body(discardSchedules),
			id: "discardSchedules", summary: "Remove scheduled messages", example: `{"client":"order-17","key":"remind"}`,
		},
	}
}

// idPage reads the parameters of a listing.
func (r *request) idPage() (of admin.IDSelection, cursor string, limit int, err error) {
	of = admin.IDSelection{Tenant: r.in, Client: r.q.Get("client"), Kind: r.q.Get("kind")}
	if r.q.Has("prefix") || !r.q.Has("client") && !r.q.Has("kind") {
		of.Prefix = new(r.q.Get("prefix"))
	}
	limit, err = r.limit()
	return of, r.q.Get("cursor"), limit, cmp.Or(err, checkIDs(of, "parameter"))
}

// selectIDs checks the fields of a change, and adds them to its audit line.
func (r *request) selectIDs(client string, prefix *string, kind string) (admin.IDSelection, error) {
	of := admin.IDSelection{Tenant: r.in, Client: client, Prefix: prefix, Kind: kind}
	switch {
	case prefix != nil:
		r.note("prefix", *prefix)
	case kind != "":
		r.note("pattern", kind)
	default:
		r.note("client", client)
	}
	return of, checkIDs(of, "field")
}

// checkIDs names what is wrong as a field or a parameter.
func checkIDs(of admin.IDSelection, what string) error {
	choices := 0
	for _, given := range []bool{of.Client != "", of.Prefix != nil, of.Kind != ""} {
		if given {
			choices++
		}
	}
	switch {
	case choices != 1:
		return badRequest(`give exactly one %s of "client", "prefix" and "kind"`, what).WithHint("an empty prefix stands for all ids")
	case of.Client != "":
		_, err := clientID(what+` "client"`, of.Tenant, of.Client)
		return err
	case of.Prefix != nil:
		if err := checkIDPrefix(*of.Prefix, what); err != nil {
			return err
		}
	}
	return checkTenant(of.Tenant)
}

// checkIDPrefix refuses what no id can begin with. A zero byte would reach into the rest of the store's keys.
func checkIDPrefix(prefix, what string) error {
	switch {
	case len(prefix) > wire.MaxClientID:
		return badRequest(`%s "prefix" has %d bytes: at most %d`, what, len(prefix), wire.MaxClientID)
	case strings.ContainsAny(prefix, "*\x00"):
		return badRequest(`%s "prefix" is %q, which no id begins with`, what, prefix).WithHint(`leave the star out, as in "order-"`)
	}
	return nil
}

func listStates(r *request) (admin.States, error) {
	of, cursor, limit, err := r.idPage()
	if err != nil {
		return admin.States{}, err
	}
	return r.service.States(r.ctx, of, cursor, limit)
}

func getState(r *request) (admin.State, error) {
	id, err := r.client(r.in)
	if err != nil {
		return admin.State{}, err
	}
	return r.service.State(r.ctx, id)
}

func replaceState(r *request, q *admin.ReplaceStateRequest) (none admin.State, _ error) {
	id, err := r.client(r.in)
	if err != nil {
		return none, err
	}
	if id.Tenant != "" {
		return none, badRequest("only the ids of the default tenant have states")
	}
	value, err := bytesOfField("value", q.Value, q.ValueB64, r.service.MaxState())
	if err != nil {
		return none, err
	}
	r.note("bytes", len(value), "force", q.Force)
	return r.service.ReplaceState(r.ctx, id, value, admin.ReplaceStateOptions{IfVersion: q.IfVersion, Force: q.Force})
}

func deleteID(r *request) (admin.DeletedID, error) {
	r.note("tenant", r.in)
	id, err := r.client(r.in)
	if err != nil {
		return admin.DeletedID{}, err
	}
	return r.service.DeleteID(r.ctx, id)
}

func listJobs(r *request) (none admin.Jobs, _ error) {
	ids, cursor, limit, err := r.idPage()
	at, errAt := r.number("at", 0, 1, math.MaxUint64)
	of := api.JobSelection{IDSelection: ids, State: r.q.Get("state"), At: at, From: r.q.Get("from")}
	if r.q.Has("key") {
		of.Key = keyNumber(r.q.Get("key"))
	}
	switch err := cmp.Or(err, errAt); {
	case err != nil:
		return none, err
	case (of.At != 0 || of.Key != 0) && of.Client == "":
		return none, badRequest(`parameters "at" and "key" need "client"`)
	case of.At != 0 && of.Key != 0:
		return none, badRequest(`give either the parameter "at" or "key"`)
	case of.From != "" && of.Key == 0:
		return none, badRequest(`parameter "from" needs "key"`)
	}
	return r.service.Jobs(r.ctx, of, cursor, limit)
}

// jobsResolver retries or discards jobs.
type jobsResolver func(*api.Service, context.Context, api.JobSelection) (admin.FailedCount, error)

// resolveJobs checks the selection of a retry or a discard, and carries that out.
func resolveJobs(r *request, q *admin.JobSelection, resolve jobsResolver) (admin.FailedCount, error) {
	ids, err := r.selectIDs(q.Client, q.Prefix, q.Kind)
	if r.note("state", q.State, "at", q.At); err != nil {
		return admin.FailedCount{}, err
	}
	if q.At != 0 && q.Client == "" {
		return admin.FailedCount{}, badRequest(`field "at" needs "client"`)
	}
	done, err := resolve(r.service, r.ctx, api.JobSelection{IDSelection: ids, State: q.State, At: q.At, AsOf: q.AsOf})
	r.note("count", done.Count)
	return done, err
}

func retryJobs(r *request, q *admin.JobSelection) (admin.FailedCount, error) {
	return resolveJobs(r, q, (*api.Service).RetryJobs)
}

func discardJobs(r *request, q *admin.JobSelection) (admin.FailedCount, error) {
	if q.State == "" && q.At == 0 {
		return admin.FailedCount{}, badRequest(`give the field "state" or "at"`).
			WithHint(`"failed" discards the jobs that have failed, and "all" also those that only wait`)
	}
	return resolveJobs(r, q, (*api.Service).DiscardJobs)
}

func listSchedules(r *request) (admin.Schedules, error) {
	of, cursor, limit, err := r.idPage()
	if err != nil {
		return admin.Schedules{}, err
	}
	return r.service.Schedules(r.ctx, of, cursor, limit)
}

func discardSchedules(r *request, q *admin.ScheduleSelection) (none admin.DiscardedSchedules, _ error) {
	of, err := r.selectIDs(q.Client, q.Prefix, q.Kind)
	switch r.note("schedule", q.Key); {
	case err != nil:
		return none, err
	case q.Key != "" && q.Client == "":
		return none, badRequest(`field "key" needs "client"`)
	case q.Owner != "" && q.Key == "":
		return none, badRequest(`field "owner" needs "key"`)
	}
	done, err := r.service.DiscardSchedules(r.ctx, of, q.Key, q.Owner)
	r.note("count", done.Count)
	return done, err
}
