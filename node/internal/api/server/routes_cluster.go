package server

import (
	"imroute/mesh/wire"
	"imroute/node/internal/api"
)

// nodeRoutes describe the node that is asked.
func nodeRoutes() []route {
	return []route{
		{
			endpoint: "GET /healthz", open: true, handler: noBody(healthz),
			id: "getHealth", summary: "Whether this node's process is running",
			statuses: []int{200},
		},
		{
			endpoint: "GET /readyz", open: true, handler: noBody(readyz),
			id:       "getReadiness",
			summary:  "Whether this node should be sent clients. With ?rollout, a node that has started also waits until the next one may stop",
			statuses: []int{200, 503},
		},
		{endpoint: "GET /", open: true, handler: content("", (*Server).console)},
		{endpoint: "GET /console/*", open: true, handler: content("", (*Server).console)},
		{
			endpoint: "GET /v1/version", scope: anyScope, handler: noBody(version),
			id: "getVersion", summary: "Build and name of this node",
			statuses: serverStatuses,
		},
		{
			endpoint: "GET /v1/caller", scope: anyScope, handler: noBody(whoAsks),
			id: "getCaller", summary: "What the caller's token or API key may do",
			statuses: serverStatuses,
		},
		{
			endpoint: "GET /v1/openapi.yaml", scope: anyScope, handler: content("application/yaml", (*Server).openAPI),
			id: "getOpenapi", summary: "This description",
			statuses: []int{200, 400, 401, 403},
		},
		{
			endpoint: "GET /metrics", scope: wire.ScopeMetrics, handler: content("text/plain", (*Server).metrics),
			id: "getMetrics", summary: "Metrics of this node for Prometheus",
			statuses: []int{200, 401, 403},
		},
		{endpoint: "GET /debug/pprof/*", handler: content("", (*Server).pprof)},
		{endpoint: "POST /debug/pprof/symbol", handler: content("", (*Server).pprof)},
	}
}

// clusterRoutes manage the nodes and the cluster.
func clusterRoutes() []route {
	return []route{
		{
			endpoint: "GET /v1/nodes", scope: wire.ScopeRead, handler: ask((*api.Service).Nodes),
			id: "listNodes", summary: "List the nodes",
		},
		{
			endpoint: "GET /v1/nodes/{node}", scope: wire.ScopeRead, handler: askNode((*api.Service).Node),
			id: "getNode", summary: "The status that one node reports",
		},
		{
			endpoint: "POST /v1/nodes/{node}/drain", action: "node.drain", handler: body(drainNode),
			id: "drainNode", summary: "Empty a node, or cancel that",
		},
		{
			endpoint: "POST /v1/nodes/{node}/leave", query: "force:boolean",
			action: "node.leave", handler: forcible((*api.Service).LeaveNode),
			id: "leaveCluster", summary: "Have a node leave the cluster",
		},
		{
			endpoint: "POST /v1/nodes/{node}/restart", query: "force:boolean",
			action: "node.restart", handler: forcible((*api.Service).RestartNode),
			id: "restartNode", summary: "Have a node move its clients and exit, so that its supervisor starts it again",
		},
		{
			endpoint: "POST /v1/nodes/{node}/promote", action: "node.promote", handler: askNode((*api.Service).PromoteNode),
			id: "promoteNode", summary: "Make a node a voter",
		},
		{
			endpoint: "POST /v1/nodes/{node}/demote", query: "force:boolean",
			action: "node.demote", handler: forcible((*api.Service).DemoteNode),
			id: "demoteNode", summary: "Make a node a non-voter",
		},
		{
			endpoint: "DELETE /v1/nodes/{node}", query: "force:boolean", action: "node.remove", handler: noBody(removeNode),
			id: "removeNode", summary: "Take a dead node out of the cluster, and revoke its login tokens",
		},
		{
			endpoint: "GET /v1/overview", scope: wire.ScopeRead, handler: ask((*api.Service).Overview),
			id: "getOverview", summary: "The cluster with the reports of all nodes, at most a second old",
		},
		{
			endpoint: "GET /v1/recent", scope: wire.ScopeRead, handler: ask((*api.Service).Recent),
			id: "getRecent", summary: "Clients, messages, delivery time and failures of the last hour",
		},
		{
			endpoint: "GET /v1/cluster", scope: wire.ScopeRead, handler: ask((*api.Service).ClusterStatus),
			id: "getCluster", summary: "The cluster as a whole",
		},
		{
			endpoint: "GET /v1/cluster/settings", scope: wire.ScopeRead, handler: ask((*api.Service).Settings),
			id: "getSettings", summary: "The agreed settings",
		},
		{
			endpoint: "PUT /v1/cluster/settings", action: "cluster.settings", handler: body(putSettings),
			id: "changeSettings", summary: "Change settings",
			example: `{"target_voters":3}`,
		},
		{
			endpoint: "POST /v1/cluster/upgrade", action: "cluster.upgrade", long: true, handler: noBody(upgrade),
			id: "upgradeCluster", summary: "Raise the feature level to what every node knows",
		},
		{
			endpoint: "POST /v1/cluster/rotate", action: "cluster.rotate", handler: body(rotate),
			id: "rotateSecret", summary: "Have every node replace a secret. The old ones become invalid at once",
			example: `{"secret":"admin-token"}`,
		},
		{
			endpoint: "DELETE /v1/cluster/protections/{protection}", action: "cluster.unprotect", handler: noBody(unprotect),
			id: "removeProtection", summary: "Remove a recorded protection, so that nodes without its flag admit clients",
		},
		{
			endpoint: "POST /v1/cluster/give-up/prepare", action: "cluster.prepare-give-up", stopped: true, handler: ask((*api.Service).PrepareGiveUp),
			id: "prepareGiveUp", summary: "Refuse durable changes until the cluster is given up or resumed, so that a backup has everything",
		},
		{
			endpoint: "POST /v1/cluster/give-up", action: "cluster.give-up", stopped: true, handler: body(giveUp), example: `{}`,
			id: "giveUpCluster", summary: "Have all nodes set their data aside and join another cluster with the same name and secret",
		},
		{
			endpoint: "DELETE /v1/cluster/give-up", action: "cluster.resume", stopped: true, handler: ask((*api.Service).Resume),
			id: "resumeCluster", summary: "Undo prepareGiveUp, or have a cluster serve again that release 0.9.0 has stopped in favour of another one",
		},
		{
			endpoint: "GET /v1/cluster/backup", action: "cluster.backup", handler: download((*api.Service).Backup),
			id: "getBackup", summary: "Settings, keys, bans, blocks and stored conversations, in one response",
		},
		{
			endpoint: "PUT /v1/cluster/backup", query: "replace:boolean",
			action: "cluster.restore", long: true, handler: upload((*api.Service).Restore),
			id: "restoreBackup", summary: "Restore the backup in the body into an empty cluster; with replace, into any",
		},
		{
			endpoint: "GET /v1/cluster/rebalance", scope: wire.ScopeRead, handler: noBody(showRebalance),
			id: "getRebalance", summary: "The progress of a rebalance",
		},
		{
			endpoint: "POST /v1/cluster/rebalance", action: "cluster.rebalance", handler: body(startRebalance),
			id: "startRebalance", summary: "Move clients gently until the nodes have about the same number",
		},
		{
			endpoint: "POST /v1/tokens", action: "token.create", handler: body(createToken),
			id: "createJoinToken", summary: "Create a join token",
		},
		{
			endpoint: "GET /v1/tokens", handler: ask((*api.Service).Tokens),
			id: "listJoinTokens", summary: "List join tokens",
		},
		{
			endpoint: "DELETE /v1/tokens/{id}", action: "token.revoke", handler: noBody(revokeToken),
			id: "revokeJoinToken", summary: "Revoke a join token",
		},
		{
			endpoint: "GET /v1/raft/peers", scope: wire.ScopeRead, handler: ask((*api.Service).RaftPeers),
			id: "listRaftPeers", summary: "The Raft configuration",
		},
		{
			endpoint: "POST /v1/raft/transfer", action: "raft.transfer", handler: body(raftTransfer),
			id: "transferLeadership", summary: "Hand leadership over",
		},
		{
			endpoint: "POST /v1/raft/verify", action: "raft.verify", handler: noBody(raftVerify),
			id: "verifyTables", summary: "Compare the tables of all nodes",
		},
		{
			endpoint: "POST /v1/raft/snapshot", action: "raft.snapshot", handler: ask((*api.Service).TakeSnapshot),
			id: "takeSnapshot", summary: "Write a snapshot on this node",
		},
	}
}

// keyRoutes manage API keys.
func keyRoutes() []route {
	return []route{
		{
			endpoint: "POST /v1/api-keys", action: "api-key.create", handler: body(createKey),
			id: "createApiKey", summary: "Create an API key",
			required: "scopes", example: `{"scopes":["send"]}`,
		},
		{
			endpoint: "GET /v1/api-keys", handler: ask((*api.Service).APIKeys),
			id: "listApiKeys", summary: "List API keys",
		},
		{
			endpoint: "DELETE /v1/api-keys/{id}", action: "api-key.revoke", handler: noBody(revokeKey),
			id: "revokeApiKey", summary: "Revoke an API key, on every node that is up",
		},
	}
}
