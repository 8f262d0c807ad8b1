package server

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// kindRoutes are about the patterns of ids that programs have declared.
func kindRoutes() []route {
	return []route{
		{
			endpoint: "GET /v1/kinds", scope: wire.ScopeRead, handler: ask((*api.Service).Kinds),
			id: "listKinds", summary: "The kinds of ids that the cluster has recorded, with the totals of their ids, states, jobs and schedules",
		},
		{
			endpoint: "PUT /v1/kinds/{pattern}", action: "kind.add", handler: noBody(addKind),
			id: "addKind", summary: "Record a kind although people may have some of its names, so that a program can declare it",
		},
		{
			endpoint: "DELETE /v1/kinds/{pattern}", query: "force:boolean", action: "kind.remove", long: true, handler: noBody(removeKind),
			id: "removeKind", summary: "Free the names of a kind. Without force, that is refused while its ids have states or messages that wait",
		},
	}
}

func addKind(r *request) (admin.Kind, error) {
	r.note("pattern", r.params["pattern"])
	return r.service.AddKind(r.ctx, r.params["pattern"])
}

func removeKind(r *request) (done, error) {
	force, err := r.flag("force")
	if err != nil {
		return done{}, err
	}
	r.note("pattern", r.params["pattern"])
	r.note("force", force)
	return done{}, r.service.RemoveKind(r.ctx, r.params["pattern"], force)
}
