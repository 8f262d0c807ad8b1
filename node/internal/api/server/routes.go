package server

import (
	"context"
	"net/http"
	"reflect"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// table lists every endpoint. The first match counts, so fixed words come before parameters.
func table() []route {
	const send, presence, groups, kicks, assigns = wire.ScopeSend, wire.ScopePresence, wire.ScopeGroups, wire.ScopeKick, wire.ScopeAssign
	const reads, metrics, tokens, history = wire.ScopeRead, wire.ScopeMetrics, wire.ScopeTokens, wire.ScopeHistory
	const get, post, put, del = http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete
	t := []route{
		{method: get, path: "/healthz", open: true, handle: healthz},
		{method: get, path: "/readyz", open: true, handle: noBody(readyz)},
		{method: get, path: "/", open: true, stream: (*Server).console},
		{method: get, path: "/console/*", open: true, stream: (*Server).console},
		{method: get, path: "/v1/version", scope: anyScope, handle: noBody(version)},
		{method: get, path: "/v1/caller", scope: anyScope, handle: noBody(whoAsks)},
		{method: get, path: "/v1/openapi.yaml", scope: anyScope, stream: (*Server).openAPI},
		{method: get, path: "/metrics", scope: metrics, stream: (*Server).metrics},
		{method: get, path: "/debug/pprof/*", stream: (*Server).pprof},
		{method: post, path: "/debug/pprof/symbol", stream: (*Server).pprof},

		{method: get, path: "/v1/nodes", scope: reads, handle: ask(Backend.Nodes)},
		{method: get, path: "/v1/nodes/{node}", scope: reads, handle: askNode(Backend.Node)},
		{method: post, path: "/v1/nodes/{node}/drain", action: "node.drain", handle: body(drainNode)},
		{method: post, path: "/v1/nodes/{node}/leave", query: "force", action: "node.leave", handle: forcible(Backend.LeaveNode)},
		{method: post, path: "/v1/nodes/{node}/restart", query: "force", action: "node.restart", handle: forcible(Backend.RestartNode)},
		{method: post, path: "/v1/nodes/{node}/promote", action: "node.promote", handle: askNode(Backend.PromoteNode)},
		{method: post, path: "/v1/nodes/{node}/demote", query: "force", action: "node.demote", handle: forcible(Backend.DemoteNode)},
		{method: del, path: "/v1/nodes/{node}", query: "force", action: "node.remove", handle: noBody(removeNode)},

		{method: get, path: "/v1/overview", scope: reads, handle: ask(Backend.Overview)},
		{method: get, path: "/v1/recent", scope: reads, handle: ask(Backend.Recent)},
		{method: get, path: "/v1/cluster", scope: reads, handle: ask(Backend.ClusterStatus)},
		{method: get, path: "/v1/cluster/settings", scope: reads, handle: ask(Backend.Settings)},
		{method: put, path: "/v1/cluster/settings", action: "cluster.settings", handle: body(putSettings)},
		{method: post, path: "/v1/cluster/upgrade", query: "groups", action: "cluster.upgrade", long: true, handle: noBody(upgrade)},
		{method: post, path: "/v1/cluster/rotate", action: "cluster.rotate", handle: body(rotate)},
		{method: get, path: "/v1/cluster/backup", action: "cluster.backup", stream: (*Server).backup},
		{method: put, path: "/v1/cluster/backup", query: "replace", action: "cluster.restore", long: true, handle: restore},
		{method: get, path: "/v1/cluster/rebalance", scope: reads, handle: noBody(showRebalance)},
		{method: post, path: "/v1/cluster/rebalance", action: "cluster.rebalance", handle: body(startRebalance)},
		{method: post, path: "/v1/tokens", action: "token.create", handle: body(createToken)},
		{method: get, path: "/v1/tokens", handle: ask(Backend.Tokens)},
		{method: del, path: "/v1/tokens/{id}", action: "token.revoke", handle: noBody(revokeToken)},

		{method: get, path: "/v1/raft/peers", scope: reads, handle: ask(Backend.RaftPeers)},
		{method: post, path: "/v1/raft/transfer", action: "raft.transfer", handle: body(raftTransfer)},
		{method: post, path: "/v1/raft/verify", action: "raft.verify", handle: noBody(raftVerify)},
		{method: post, path: "/v1/raft/snapshot", action: "raft.snapshot", handle: ask(Backend.TakeSnapshot)},

		{method: get, path: "/v1/routes", query: "node tenant prefix cursor limit since", scope: reads, handle: noBody(listRoutes)},
		{method: get, path: "/v1/routes/stats", scope: reads, handle: ask(Backend.RouteStats)},
		{method: get, path: "/v1/routes/watch", query: "tenant client prefix", scope: reads, stream: (*Server).watch},
		{method: get, path: "/v1/trace", query: "client tenant seconds", scope: wire.ScopeTrace, action: "trace", stream: (*Server).trace},
		{method: post, path: "/v1/routes/check", action: "route.check", handle: body(checkRoutes)},
		{method: get, path: "/v1/routes/{client}", query: "tenant consistency all_nodes", scope: reads, handle: noBody(getRoute)},
		{method: post, path: "/v1/routes/{client}/kick", scope: kicks, action: "route.kick", handle: body(kick)},
		{method: get, path: "/v1/bans", query: "tenant", scope: kicks, page: true, handle: noBody(listBans)},
		{method: put, path: "/v1/bans/{client}", scope: kicks, action: "client.ban", handle: body(ban)},
		{method: del, path: "/v1/bans/{client}", query: "tenant", scope: kicks, action: "client.unban", handle: noBody(unban)},
		// For a client with the name of an endpoint, such as stats or count.
		{method: get, path: "/v1/route", query: "client tenant consistency all_nodes", scope: reads, handle: noBody(getRoute)},
		{method: get, path: "/v1/presence", query: "client tenant", scope: presence, handle: noBody(presenceOne)},

		{method: get, path: "/v1/groups", query: pageQuery + " all", scope: groups, handle: noBody(listGroups)},
		{method: get, path: "/v1/groups/{group}/members", query: pageQuery + " lasting", scope: groups, handle: noBody(groupMembers)},
		{method: put, path: "/v1/groups/{group}/members/{user}", query: "tenant", scope: history, action: "group.add", handle: setMember(true)},
		{method: del, path: "/v1/groups/{group}/members/{user}", query: "tenant", scope: history, action: "group.remove", handle: setMember(false)},
		{method: post, path: "/v1/groups/{group}/close", scope: groups, action: "group.close", handle: body(closeGroup)},
		{method: get, path: "/v1/groups/{group}", query: "tenant", scope: groups, handle: noBody(showGroup)},
		{method: put, path: "/v1/groups/{group}", scope: history, action: "group.set", handle: body(setGroup)},
		{method: del, path: "/v1/groups/{group}", query: "tenant", scope: history, action: "group.delete", handle: noBody(deleteGroup)},
		{
			method: put, path: "/v1/groups/{group}/muted/{user}", query: "tenant", scope: history,
			action: "group.mute", handle: setListed(Backend.SetMuted, true),
		},
		{
			method: del, path: "/v1/groups/{group}/muted/{user}", query: "tenant", scope: history,
			action: "group.unmute", handle: setListed(Backend.SetMuted, false),
		},
		{
			method: put, path: "/v1/groups/{group}/writers/{user}", query: "tenant", scope: history,
			action: "group.add-writer", handle: setListed(Backend.SetWriter, true),
		},
		{
			method: del, path: "/v1/groups/{group}/writers/{user}", query: "tenant", scope: history,
			action: "group.remove-writer", handle: setListed(Backend.SetWriter, false),
		},
		{method: get, path: "/v1/group-defaults", handle: noBody(groupDefaults)},
		{method: put, path: "/v1/group-defaults", action: "group.default", handle: body(setGroupDefault)},
		{method: get, path: "/v1/services", query: pageQuery, scope: groups, handle: askPage(Backend.Services)},
		{method: get, path: "/v1/filters", query: pageQuery, scope: groups, handle: noBody(filters)},

		{method: get, path: "/v1/mqtt/sessions", query: pageQuery, scope: history, handle: noBody(mqttSessions)},
		{method: del, path: "/v1/mqtt/sessions/{client}", query: "tenant", scope: history, action: "mqtt.delete-session", handle: noBody(deleteMQTTSession)},
		{method: get, path: "/v1/mqtt/retained", query: pageQuery + " filter payloads", scope: history, page: true, handle: noBody(retained)},
		{method: get, path: "/v1/mqtt/retained/{topic}", query: "tenant", scope: history, page: true, handle: noBody(retainedValue)},
		{
			method: del, path: "/v1/mqtt/retained", query: "topic filter tenant", scope: history, action: "mqtt.delete-retained",
			long: true, page: true, handle: noBody(deleteRetained),
		},
		{method: post, path: publishPath, scope: send, action: "mqtt.publish", handle: body(publish)},

		{method: get, path: "/v1/users/{user}/conversations", query: "since tenant", scope: history, page: true, handle: ofUser(conversations)},
		{method: get, path: conversationPath, query: "before after refs_of former limit tenant", scope: history, page: true, handle: ofUser(messages)},
		// The first match counts, so this stands before the routes of a message.
		{method: put, path: conversationPath + "/preferences", query: "tenant", scope: history, action: "user.prefer", handle: body(setPreferences)},
		{method: del, path: conversationPath + "/{seq}", query: "tenant", scope: history, action: "message.recall", handle: ofMessage(Backend.Recall)},
		{method: put, path: conversationPath + "/{seq}", query: "tenant", scope: history, action: "message.edit", handle: ofStored(editMessage)},
		{method: post, path: conversationPath + "/{seq}/append", query: "tenant", scope: history, action: "message.append", handle: ofStored(appendPiece)},
		{method: put, path: conversationPath + "/{seq}/data", query: "tenant", scope: history, action: "message.data", handle: ofStored(setMessageData)},
		{method: get, path: reactionsPath, query: pageQuery + " key", scope: history, handle: ofStored(listReactions)},
		{method: put, path: reactionsPath + "/{key}", query: "tenant", scope: history, action: "message.react", handle: setReaction(true)},
		{method: del, path: reactionsPath + "/{key}", query: "tenant", scope: history, action: "message.unreact", handle: setReaction(false)},
		{method: put, path: conversationPath + "/{seq}/read", query: "tenant", scope: history, action: "message.read", handle: ofMessage(Backend.MarkRead)},
		{method: del, path: "/v1/users/{user}/history", query: "tenant", scope: history, action: "history.delete", handle: ofUser(forgetUser)},
		{method: get, path: "/v1/users/{user}/export", query: "tenant", scope: history, action: "user.export", stream: (*Server).exportUser},
		{method: get, path: "/v1/users/{user}/unread", query: "tenant", scope: history, handle: ofUser(unread)},
		{method: post, path: importPath, scope: history, action: "history.import", handle: body(importMessages)},

		{method: get, path: "/v1/users/{user}/blocks", query: "tenant", scope: kicks, handle: ofUser(listBlocked)},
		{method: put, path: "/v1/users/{user}/blocks/{with}", query: "tenant", scope: kicks, action: "user.block", handle: setBlocked(true)},
		{method: del, path: "/v1/users/{user}/blocks/{with}", query: "tenant", scope: kicks, action: "user.unblock", handle: setBlocked(false)},

		{method: get, path: "/v1/changes", query: "since limit wait tenant", scope: history, long: true, page: true, handle: noBody(changes)},
		{method: get, path: "/v1/cursors/{name}", query: "tenant", scope: history, handle: ofCursor(getCursor)},
		{method: put, path: "/v1/cursors/{name}", query: "tenant", scope: history, action: "cursor.set", handle: ofCursor(setCursor)},
		{method: del, path: "/v1/cursors/{name}", query: "tenant", scope: history, action: "cursor.delete", handle: ofCursor(deleteCursor)},
		{method: post, path: "/v1/pieces", query: "tenant", scope: history, action: "message.append-many", handle: body(appendPieces)},

		{method: get, path: "/v1/store", scope: reads, handle: ask(Backend.StoreStatus)},
		{method: post, path: "/v1/store/verify", action: "store.verify", long: true, handle: noBody(verifyStore)},
		{method: del, path: "/v1/store/loss", action: "store.acknowledge_loss", handle: noBody(acknowledgeLoss)},
		{method: get, path: "/v1/store/rules", handle: ask(Backend.StoreRules)},
		{method: put, path: "/v1/store/rules", action: "store.rule", handle: body(setStoreRule)},
		{method: del, path: "/v1/store/rules", query: "tenant group", action: "store.rule-remove", handle: noBody(removeStoreRule)},
		{method: get, path: "/v1/store/quotas", handle: noBody(storeQuotas)},
		{method: put, path: "/v1/store/quotas", action: "store.quota", handle: body(setStoreQuota)},
		{method: del, path: "/v1/store/quotas", query: "tenant", action: "store.quota-remove", handle: noBody(removeStoreQuota)},

		{method: post, path: "/v1/messages", scope: send, action: "message.send", handle: body(sendMessage)},
		{method: post, path: "/v1/messages/many", scope: send, action: "message.send-many", handle: body(sendMany)},
		{method: get, path: "/v1/presence/count", query: "tenant", scope: reads, handle: noBody(presenceCount)},
		{method: get, path: "/v1/presence/{client}", query: "tenant", scope: presence, handle: noBody(presenceOne)},
		{method: post, path: "/v1/presence", scope: presence, handle: body(presenceMany)},
		{method: get, path: admin.AssignPath, query: assignParams, scope: assigns, handle: noBody(assign)},
		{method: post, path: "/v1/client-tokens", scope: tokens, action: actionClientToken, handle: body(clientToken)},

		{method: post, path: "/v1/api-keys", action: "api-key.create", handle: body(createKey)},
		{method: get, path: "/v1/api-keys", handle: ask(Backend.APIKeys)},
		{method: del, path: "/v1/api-keys/{id}", action: "api-key.revoke", handle: noBody(revokeKey)},
	}
	for i := range t {
		t[i].parts = strings.Split(t[i].path, "/")
	}
	return t
}

const (
	pageQuery    = "tenant cursor limit"
	assignParams = "client tenant transport"

	conversationPath = "/v1/users/{user}/conversations/{kind}/{with}"
	reactionsPath    = conversationPath + "/{seq}/reactions"
)

// body turns a function with a request body into a handler. If the body names a tenant, r.in is the
// one that the caller means.
func body[Q any](f func(r *request, q *Q) (any, error)) handler {
	return func(r *request) (any, error) {
		for name, value := range r.params { // noted first, because the body may be wrong
			if name != "id" {
				r.note(name, value)
			}
		}
		q := new(Q)
		if err := r.body(q); err != nil {
			return nil, err
		}
		if tenant := reflect.ValueOf(q).Elem().FieldByName("Tenant"); tenant.Kind() == reflect.String {
			var err error
			if r.in, err = r.tenant(tenant.String()); err != nil {
				return nil, err
			}
			r.note("tenant", r.in)
		}
		if r.rt.page {
			if err := r.roomForPage(r.ctx); err != nil {
				return nil, err
			}
		}
		return f(r, q)
	}
}

// noBody turns a function without a request body into a handler. Fields in a body are refused.
func noBody(f handler) handler {
	return body(func(r *request, _ *struct{}) (any, error) { return f(r) })
}

// ask turns a question without arguments into a handler.
func ask[R any](f func(Backend, context.Context) (R, error)) handler {
	return noBody(func(r *request) (any, error) { return f(r.s.backend, r.ctx) })
}

// askPage turns a call with the parameters of a page into a handler.
func askPage[R any](f func(Backend, context.Context, admin.GroupQuery) (R, error)) handler {
	return noBody(func(r *request) (any, error) {
		q, err := r.page()
		if err != nil {
			return nil, err
		}
		return f(r.s.backend, r.ctx, q)
	})
}

// askNode turns a call about the node in the path into a handler.
func askNode[R any](f func(Backend, context.Context, string) (R, error)) handler {
	return noBody(func(r *request) (any, error) { return f(r.s.backend, r.ctx, r.params["node"]) })
}
