package server

import (
	"imroute/mesh/wire"
	"imroute/node/internal/api"
)

// clientRoutes find, kick and ban clients.
func clientRoutes() []route {
	return []route{
		{
			endpoint: "GET /v1/routes", query: "node tenant prefix cursor limit:integer since:boolean",
			scope: wire.ScopeRead, handler: noBody(listRoutes),
			id: "listRoutes", summary: "One page of the routing table",
		},
		{
			endpoint: "GET /v1/routes/stats", scope: wire.ScopeRead, handler: ask((*api.Service).RouteStats),
			id: "getRouteStats", summary: "Statistics of the routing table",
		},
		{
			endpoint: "GET /v1/routes/watch", query: "tenant client prefix",
			scope: wire.ScopeRead, handler: watch((*api.Service).WatchRoutes),
			id:       "watchRoutes",
			summary:  "Follow the table: one RouteEvent per line. The last one, event end, gives the reason, such as a revoked or expired API key",
			statuses: eventStatuses,
		},
		{
			endpoint: "GET /v1/trace", query: "!client tenant seconds:integer",
			scope: wire.ScopeTrace, action: "trace", handler: traceClient((*api.Service).Trace),
			id: "traceClient",
			summary: "What happens to a client's messages, logins and sessions: one TraceStep per line, for some seconds. " +
				"The last line, event end, reports why the trace ends",
			statuses: eventStatuses, example: "?client=bob",
		},
		{
			endpoint: "POST /v1/routes/check", action: "route.check", handler: body(checkRoutes),
			id: "checkRoutes", summary: "Compare the nodes' sessions with the table",
		},
		{
			endpoint: "GET /v1/routes/{client}", query: "tenant consistency all_nodes:boolean",
			scope: wire.ScopeRead, handler: noBody(getRoute),
			id: "getRoute", summary: "Who owns a client; one called stats or watch is asked for with GET /v1/route",
			resultStatus: 404,
		},
		{
			endpoint: "POST /v1/routes/{client}/kick", scope: wire.ScopeKick, action: "route.kick", handler: body(kick),
			id: "kickClient", summary: "Close the session of a device, or all sessions of a user",
		},
		{
			endpoint: "GET /v1/bans", query: "tenant", scope: wire.ScopeKick, page: true, handler: noBody(listBans),
			id: "listBans", summary: "The bans of one tenant, or of all",
		},
		{
			endpoint: "PUT /v1/bans/{client}", scope: wire.ScopeKick, action: "client.ban", handler: body(ban),
			id: "banClient", summary: "Disconnect a client or user and refuse their logins",
		},
		{
			endpoint: "DELETE /v1/bans/{client}", query: "tenant", scope: wire.ScopeKick, action: "client.unban", handler: noBody(unban),
			id: "unbanClient", summary: "Lift a ban",
		},
		// For a client with the name of an endpoint, such as stats or count.
		{
			endpoint: "GET /v1/route", query: "!client tenant consistency all_nodes:boolean",
			scope: wire.ScopeRead, handler: noBody(getRoute),
			id: "findRoute", summary: "Who owns a client, whatever it is called",
			resultStatus: 404, example: "?client=stats",
		},
		{
			endpoint: "GET /v1/presence", query: "!client tenant", scope: wire.ScopePresence, handler: noBody(presenceOne),
			id: "findPresence", summary: "Whether a client is online, whatever it is called",
			example: "?client=count",
		},
	}
}

// messagingRoutes send messages, report presence and prepare logins.
func messagingRoutes() []route {
	return []route{
		{
			endpoint: "POST /v1/messages", scope: wire.ScopeSend, action: "message.send", payloads: true, handler: body(sendMessage),
			id: "sendMessage", summary: "Send a message to a client, a group, a user or many",
			example: `{"to":"bob","payload":"hi"}`,
		},
		{
			endpoint: "POST /v1/messages/many",
			scope:    wire.ScopeSend, action: "message.send-many", payloads: true, handler: body(sendMany),
			id: "sendToMany", summary: "Send a message to several clients",
			required: "to", statuses: serverStatuses, example: `{"to":["bob","eve"],"payload":"hi"}`,
		},
		{
			endpoint: "POST /v1/requests", scope: wire.ScopeSend, action: "message.request", payloads: true, handler: body(sendRequest),
			id: "sendRequest", summary: "Send a request to a client, a held id or a service, and wait for the reply",
			required: "to", example: `{"to":"bob","payload":"hi"}`,
		},
		{
			endpoint: "GET /v1/presence/count", query: "tenant", scope: wire.ScopeRead, handler: noBody(presenceCount),
			id: "countPresence", summary: "How many clients and users are online, in one tenant or in all",
		},
		{
			endpoint: "GET /v1/presence/{client}", query: "tenant", scope: wire.ScopePresence, handler: noBody(presenceOne),
			id: "getPresence", summary: "Whether a client is online; one called count is asked for with GET /v1/presence",
		},
		{
			endpoint: "POST /v1/presence", scope: wire.ScopePresence, handler: body(presenceMany),
			id: "listPresence", summary: "Who of several clients is online",
			required: "clients", example: `{"clients":["a","b"]}`,
		},
		{
			endpoint: "GET /v1/assign", query: assignParams, scope: wire.ScopeAssign, handler: noBody(assign),
			id: "assignClient", summary: "Where a client should connect",
			example: "?client=bob",
		},
		{
			endpoint: "POST /v1/client-tokens", scope: wire.ScopeTokens, action: actionClientToken, handler: body(clientToken),
			id: "createClientToken", summary: "Sign a login token",
			required: "client", example: `{"client":"bob"}`,
		},
	}
}

// groupRoutes manage groups and list services.
func groupRoutes() []route {
	return []route{
		{
			endpoint: "GET /v1/groups", query: pageQuery + " all:boolean", scope: wire.ScopeGroups, handler: noBody(listGroups),
			id: "listGroups", summary: "One page of a tenant's groups; with all, also of those in the store that have nobody online",
		},
		{
			endpoint: "GET /v1/groups/{group}/members", query: pageQuery + " lasting:boolean",
			scope: wire.ScopeGroups, handler: noBody(groupMembers),
			id: "listMembers", summary: "One page of a group's members",
		},
		{
			endpoint: "PUT /v1/groups/{group}/members/{user}", query: "tenant",
			scope: wire.ScopeHistory, action: "group.add", handler: setListed((*api.Service).SetMember, true),
			id: "addMember", summary: "Make a user a persistent member of a group, online or not",
		},
		{
			endpoint: "DELETE /v1/groups/{group}/members/{user}", query: "tenant",
			scope: wire.ScopeHistory, action: "group.remove", handler: setListed((*api.Service).SetMember, false),
			id: "removeMember", summary: "End a persistent membership",
		},
		{
			endpoint: "POST /v1/groups/{group}/close", scope: wire.ScopeGroups, action: "group.close", handler: body(closeGroup),
			id: "closeGroup", summary: "Remove all but the persistent members of a group",
		},
		{
			endpoint: "GET /v1/groups/{group}", query: "tenant", scope: wire.ScopeGroups, handler: noBody(showGroup),
			id: "getGroup", summary: "The settings and the data of a group",
		},
		{
			endpoint: "PUT /v1/groups/{group}", scope: wire.ScopeHistory, action: "group.set", handler: body(setGroup),
			id: "changeGroup", summary: "Change the access, history or data of a group; returns once that applies on all nodes",
			example: `{"access":"members"}`,
		},
		{
			endpoint: "DELETE /v1/groups/{group}", query: "tenant",
			scope: wire.ScopeHistory, action: "group.delete", handler: noBody(deleteGroup),
			id: "deleteGroup", summary: "Delete a group with its members, messages and data; may be retried",
		},
		{
			endpoint: "PUT /v1/groups/{group}/muted/{user}", query: "tenant",
			scope: wire.ScopeHistory, action: "group.mute", handler: setListed((*api.Service).SetMuted, true),
			id: "muteMember", summary: "Stop a user from sending to a group",
		},
		{
			endpoint: "DELETE /v1/groups/{group}/muted/{user}", query: "tenant",
			scope: wire.ScopeHistory, action: "group.unmute", handler: setListed((*api.Service).SetMuted, false),
			id: "unmuteMember", summary: "Let a muted user send again",
		},
		{
			endpoint: "PUT /v1/groups/{group}/writers/{user}", query: "tenant",
			scope: wire.ScopeHistory, action: "group.add-writer", handler: setListed((*api.Service).SetWriter, true),
			id: "addWriter", summary: "Let a user send to a group that is for announcements",
		},
		{
			endpoint: "DELETE /v1/groups/{group}/writers/{user}", query: "tenant",
			scope: wire.ScopeHistory, action: "group.remove-writer", handler: setListed((*api.Service).SetWriter, false),
			id: "removeWriter", summary: "Stop a user from sending announcements",
		},
		{
			endpoint: "GET /v1/group-defaults", handler: ask((*api.Service).GroupDefaults),
			id: "getGroupDefaults", summary: "The access to groups that have no setting of their own",
		},
		{
			endpoint: "PUT /v1/group-defaults", action: "group.default", handler: body(setGroupDefault),
			id: "setGroupDefault", summary: "Set the default access to the groups of a tenant or of the cluster",
			example: `{"tenant":"*","access":"members"}`,
		},
		{
			endpoint: "GET /v1/services", query: pageQuery, scope: wire.ScopeGroups, handler: askPage((*api.Service).Services),
			id: "listServices", summary: "One page of a tenant's services",
		},
	}
}

// mqttRoutes manage subscriptions, sessions and retained messages of MQTT.
func mqttRoutes() []route {
	return []route{
		{
			endpoint: "GET /v1/filters", query: pageQuery, scope: wire.ScopeGroups, handler: askPage((*api.Service).Filters),
			id: "listFilters", summary: "One page of a tenant's MQTT filters and shared subscriptions",
		},
		{
			endpoint: "GET /v1/mqtt/sessions", query: pageQuery, scope: wire.ScopeHistory, handler: askPage((*api.Service).MQTTSessions),
			id: "listMqttSessions", summary: "One page of a tenant's persistent MQTT sessions",
		},
		{
			endpoint: "DELETE /v1/mqtt/sessions/{client}", query: "tenant",
			scope: wire.ScopeHistory, action: "mqtt.delete-session", handler: noBody(deleteMQTTSession),
			id: "deleteMqttSession", summary: "Delete a persistent MQTT session with its queue and its will, and disconnect its client",
		},
		{
			endpoint: "GET /v1/mqtt/retained", query: pageQuery + " filter payloads:boolean",
			scope: wire.ScopeHistory, page: true, handler: noBody(retained),
			id: "listRetained", summary: "One page of a tenant's retained MQTT messages; with payloads, also their payloads and properties",
		},
		{
			endpoint: "GET /v1/mqtt/retained/{topic}", query: "tenant",
			scope: wire.ScopeHistory, page: true, handler: noBody(retainedValue),
			id: "getRetained", summary: "The retained MQTT message of a topic, with its payload",
		},
		{
			endpoint: "DELETE /v1/mqtt/retained", query: "topic filter tenant",
			scope: wire.ScopeHistory, action: "mqtt.delete-retained", long: true, page: true, handler: noBody(deleteRetained),
			id: "deleteRetained", summary: "Delete the retained MQTT message of a topic, or all that match a filter",
			example: "?filter=a/%23",
		},
		{
			endpoint: "POST /v1/mqtt/publish", scope: wire.ScopeSend, action: "mqtt.publish", payloads: true, handler: body(publish),
			id: "publishMqtt", summary: "Publish an MQTT message",
			required: "topic", example: `{"topic":"home/lamp","payload":"on"}`,
		},
	}
}
