package server

import (
	"flag"
	"strings"

	"imroute/node/admin"
)

var updateOpenAPI = flag.Bool("update-openapi", false, "write openapi.yaml anew from the types and this file's table")

// endpoint describes a route where the types do not. TestOpenAPI compares the description with the
// handlers.
type endpoint struct {
	summary  string
	query    []string // "name" or "name:type", required ones with a "!" before; default type string
	in, out  any      // zero values of the bodies' types; nil: none
	required []string // fields of in
	example  string   // body of a call that succeeds
	with     string   // query of a call that succeeds
	statuses []int    // nil: the statuses that every backend call may have
	content  string   // content type of status 200, if the answer is not JSON
	line     any      // zero value of the type of each line, if the answer is a stream
	upload   bool     // the body is a file
	once     int      // another status that has the body of 200
	gone     bool     // status 410 is possible, too
	chat     bool     // package api answers it, which needs a real node
}

var backendStatuses = []int{200, 400, 401, 403, 404, 409, 413, 429, 500, 503, 504}

var endpoints = map[string]endpoint{
	"GET /healthz": {summary: "Whether this node's process is running", out: admin.Health{}, statuses: []int{200}},
	"GET /readyz": {
		summary: "Whether this node should be sent clients. With ?rollout, a node that has started also waits until the next one may stop",
		out:     admin.Readiness{}, statuses: []int{200, 503},
	},
	"GET /metrics":    {summary: "Metrics of this node for Prometheus", content: "text/plain", statuses: []int{200, 401, 403}},
	"GET /v1/version": {summary: "Build and name of this node", out: admin.VersionInfo{}, statuses: []int{200, 400, 401, 403, 413, 429}},
	"GET /v1/caller":  {summary: "What the caller's token or API key may do", out: admin.Caller{}, statuses: []int{200, 400, 401, 403, 413, 429}},

	"GET /v1/nodes":               {summary: "List the nodes", out: []admin.Node{}},
	"GET /v1/nodes/{node}":        {summary: "The status that one node reports", out: admin.NodeDetail{}},
	"POST /v1/nodes/{node}/drain": {summary: "Empty a node, or cancel that", in: admin.DrainRequest{}, out: admin.Node{}},
	"POST /v1/nodes/{node}/leave": {summary: "Have a node leave the cluster", query: []string{"force:boolean"}, out: admin.Node{}},
	"POST /v1/nodes/{node}/restart": {
		summary: "Have a node move its clients and exit, so that its supervisor starts it again",
		query:   []string{"force:boolean"}, out: admin.Node{},
	},
	"POST /v1/nodes/{node}/promote": {summary: "Make a node a voter", out: admin.Node{}},
	"POST /v1/nodes/{node}/demote":  {summary: "Make a node a non-voter", query: []string{"force:boolean"}, out: admin.Node{}},
	"DELETE /v1/nodes/{node}":       {summary: "Take a dead node out of the cluster, and revoke its login tokens", query: []string{"force:boolean"}, out: done{}},

	"GET /v1/recent":             {summary: "Clients, messages, delivery time and failures of the last hour", out: admin.Recent{}},
	"GET /v1/overview":           {summary: "The cluster with the reports of all nodes, at most a second old", out: admin.Overview{}},
	"GET /v1/cluster":            {summary: "The cluster as a whole", out: admin.ClusterStatus{}},
	"GET /v1/cluster/settings":   {summary: "The agreed settings", out: admin.Settings{}},
	"GET /v1/cluster/backup":     {summary: "Settings, keys, bans, blocks and stored conversations, as one stream", content: "application/octet-stream"},
	"PUT /v1/cluster/backup":     {summary: "Restore the backup in the body into an empty cluster; with replace, into any", query: []string{"replace:boolean"}, upload: true, out: done{}},
	"PUT /v1/cluster/settings":   {summary: "Change settings", in: admin.SettingsChange{}, out: admin.Settings{}, example: `{"target_voters":3}`},
	"POST /v1/cluster/upgrade":   {summary: "Raise the feature level to what every node knows", query: []string{"groups"}, out: admin.UpgradeResult{}},
	"POST /v1/cluster/rotate":    {summary: "Have every node replace a secret. The old ones become invalid at once", in: admin.RotateRequest{}, out: done{}, example: `{"secret":"admin-token"}`},
	"GET /v1/cluster/rebalance":  {summary: "The progress of a rebalance", out: admin.Rebalance{}},
	"POST /v1/cluster/rebalance": {summary: "Move clients gently until the nodes have about the same number", in: admin.RebalanceRequest{}, out: admin.Rebalance{}},
	"POST /v1/tokens":            {summary: "Create a join token", in: admin.JoinTokenRequest{}, out: admin.JoinToken{}},
	"GET /v1/tokens":             {summary: "List join tokens", out: []admin.JoinTokenInfo{}},
	"DELETE /v1/tokens/{id}":     {summary: "Revoke a join token", out: done{}},

	"GET /v1/raft/peers":     {summary: "The Raft configuration", out: admin.RaftPeers{}},
	"POST /v1/raft/transfer": {summary: "Hand leadership over", in: admin.TransferRequest{}, out: admin.TransferResult{}},
	"POST /v1/raft/verify":   {summary: "Compare the tables of all nodes", out: admin.VerifyResult{}},
	"POST /v1/raft/snapshot": {summary: "Write a snapshot on this node", out: admin.SnapshotResult{}},

	"GET /v1/routes":       {summary: "One page of the routing table", out: admin.RoutePage{}, query: []string{"node", "tenant", "prefix", "cursor", "limit:integer", "since:boolean"}},
	"GET /v1/routes/stats": {summary: "Statistics of the routing table", out: admin.RouteStats{}},
	"GET /v1/routes/watch": {summary: "Follow the table: one RouteEvent per line. The last one, event end, gives the reason, such as a revoked or expired API key", content: "application/x-ndjson", line: admin.RouteEvent{}, statuses: []int{200, 400, 401, 403, 429, 503}, query: []string{"tenant", "client", "prefix"}},
	"GET /v1/users/{user}/export": {
		summary: "All that is stored of a user: one ExportLine per line. The last line of a complete export has the type end",
		content: "application/x-ndjson", line: admin.ExportLine{}, query: []string{"tenant"}, chat: true,
	},
	"GET /v1/trace": {
		summary: "What becomes of the messages from and to a client, of its logins and their ends: one TraceStep a line, for some seconds. The last line, event end, says why the trace ends",
		content: "application/x-ndjson", line: admin.TraceStep{}, statuses: []int{200, 400, 401, 403, 429, 503}, query: []string{"!client", "tenant", "seconds:integer"}, with: "client=bob",
	},
	"POST /v1/routes/check":         {summary: "Compare the nodes' sessions with the table", in: admin.CheckRequest{}, out: admin.CheckResult{}},
	"GET /v1/routes/{client}":       {summary: "Who owns a client; one called stats or watch is asked for with GET /v1/route", out: admin.Route{}, query: []string{"tenant", "consistency", "all_nodes:boolean"}, once: 404},
	"GET /v1/route":                 {summary: "Who owns a client, whatever it is called", out: admin.Route{}, query: []string{"!client", "tenant", "consistency", "all_nodes:boolean"}, with: "client=stats", once: 404},
	"POST /v1/routes/{client}/kick": {summary: "Close the session of a device, or all sessions of a user", in: admin.KickRequest{}, out: admin.KickResult{}},
	"GET /v1/bans":                  {summary: "The bans of one tenant, or of all", out: []admin.Ban{}, query: []string{"tenant"}},
	"PUT /v1/bans/{client}":         {summary: "Disconnect a client or user and refuse their logins", in: admin.BanRequest{}, out: admin.Ban{}},
	"DELETE /v1/bans/{client}":      {summary: "Lift a ban", query: []string{"tenant"}, out: done{}},

	"GET /v1/groups":                 {summary: "One page of a tenant's groups; with all, also of those in the store that have nobody online", out: admin.GroupPage{}, query: []string{"tenant", "cursor", "limit:integer", "all:boolean"}},
	"GET /v1/groups/{group}/members": {summary: "One page of a group's members", out: admin.GroupMembers{}, query: []string{"tenant", "cursor", "limit:integer", "lasting:boolean"}},
	"POST /v1/groups/{group}/close":  {summary: "Remove all but the persistent members of a group", in: admin.GroupCloseRequest{}, out: admin.GroupClosed{}},

	"PUT /v1/groups/{group}/members/{user}":    {summary: "Make a user a persistent member of a group, online or not", query: []string{"tenant"}, out: done{}},
	"DELETE /v1/groups/{group}/members/{user}": {summary: "End a persistent membership", query: []string{"tenant"}, out: done{}},

	"GET /v1/users/{user}/conversations":                          {summary: "A user's stored conversations that changed after since", query: []string{"since", "tenant"}, out: admin.ConversationList{}},
	"GET /v1/users/{user}/conversations/{kind}/{with}":            {summary: "One page of a conversation; kind is user or group. With former, of the memberships that have ended", query: []string{"before", "after", "refs_of", "former:boolean", "limit:integer", "tenant"}, out: admin.MessagePage{}},
	"DELETE /v1/users/{user}/conversations/{kind}/{with}/{seq}":   {summary: "Recall a message that the user has sent", query: []string{"tenant"}, out: done{}},
	"PUT /v1/users/{user}/conversations/{kind}/{with}/{seq}/read": {summary: "Mark everything up to a message as read", query: []string{"tenant"}, out: done{}},
	"PUT /v1/users/{user}/conversations/{kind}/{with}/{seq}":      {summary: "Replace the payload of a message that the user has sent", query: []string{"tenant"}, in: admin.EditRequest{}, out: done{}, example: `{"payload":"hello again"}`},

	"POST /v1/users/{user}/conversations/{kind}/{with}/{seq}/append": {
		summary: "Add a piece to an open message of the user, end it, or stop it", query: []string{"tenant"},
		in: admin.AppendRequest{}, out: done{}, example: `{"offset":5,"payload":" world","end":true}`,
	},
	"PUT /v1/users/{user}/conversations/{kind}/{with}/{seq}/data": {
		summary: "Replace the data of a message that the user has sent", query: []string{"tenant"},
		in: admin.DataRequest{}, required: []string{"data"}, out: done{}, example: `{"data":{"sources":["faq"]}}`,
		chat: true,
	},
	"GET /v1/users/{user}/conversations/{kind}/{with}/{seq}/reactions":          {summary: "One page of who has reacted to a message", query: []string{"key", "cursor", "limit:integer", "tenant"}, out: admin.ReactionPage{}},
	"PUT /v1/users/{user}/conversations/{kind}/{with}/{seq}/reactions/{key}":    {summary: "Set a reaction of the user", query: []string{"tenant"}, out: done{}},
	"DELETE /v1/users/{user}/conversations/{kind}/{with}/{seq}/reactions/{key}": {summary: "Remove a reaction of the user", query: []string{"tenant"}, out: done{}},

	"DELETE /v1/users/{user}/history": {summary: "Delete what is stored of a user; may be repeated", query: []string{"tenant"}, out: admin.UserForgotten{}},

	"PUT /v1/users/{user}/conversations/{kind}/{with}/preferences": {summary: "Mute a conversation for the user, or set the user's own data for it", query: []string{"tenant"}, in: admin.PreferenceChange{}, out: done{}, example: `{"muted":true}`},
	"GET /v1/users/{user}/unread":                                  {summary: "The user's total of unread messages, as a push has it", query: []string{"tenant"}, out: admin.UnreadCount{}},
	"POST /v1/import":                                              {summary: "Store messages of another system with their original times; may be repeated", in: admin.ImportRequest{}, required: []string{"messages"}, out: admin.ImportResult{}, example: `{"messages":[{"key":"m-1","from":"alice","kind":"user","to":"bob","time":"2024-05-01T12:00:00Z","payload":"hello"}]}`},

	"GET /v1/groups/{group}":                   {summary: "The settings and the data of a group", query: []string{"tenant"}, out: admin.GroupSettings{}},
	"PUT /v1/groups/{group}":                   {summary: "Change the access, history or data of a group; returns once that applies on all nodes", in: admin.GroupChange{}, out: admin.GroupSettings{}, example: `{"access":"members"}`},
	"DELETE /v1/groups/{group}":                {summary: "Delete a group with its members, messages and data; may be repeated", query: []string{"tenant"}, out: done{}},
	"PUT /v1/groups/{group}/muted/{user}":      {summary: "Stop a user from sending to a group", query: []string{"tenant"}, out: done{}},
	"DELETE /v1/groups/{group}/muted/{user}":   {summary: "Let a muted user send again", query: []string{"tenant"}, out: done{}},
	"PUT /v1/groups/{group}/writers/{user}":    {summary: "Let a user send to a group that is for announcements", query: []string{"tenant"}, out: done{}},
	"DELETE /v1/groups/{group}/writers/{user}": {summary: "Stop a user from sending announcements", query: []string{"tenant"}, out: done{}},
	"GET /v1/group-defaults":                   {summary: "The access to groups that have no setting of their own", out: admin.GroupDefaults{}},
	"PUT /v1/group-defaults":                   {summary: "Set the default access to the groups of a tenant or of the cluster", in: admin.GroupDefault{}, out: done{}, example: `{"tenant":"*","access":"members"}`},

	"GET /v1/users/{user}/blocks":           {summary: "The users whom a user blocks", query: []string{"tenant"}, out: admin.BlockList{}},
	"PUT /v1/users/{user}/blocks/{with}":    {summary: "Make a user block another one, on every node", query: []string{"tenant"}, out: done{}},
	"DELETE /v1/users/{user}/blocks/{with}": {summary: "End a block, if there is one", query: []string{"tenant"}, out: done{}},

	"GET /v1/cursors/{name}": {
		summary: "The position of the feed that is saved under a name", query: []string{"tenant"}, out: admin.FeedCursor{}, chat: true,
	},
	"PUT /v1/cursors/{name}": {
		summary: "Save a position of the feed under a name", query: []string{"tenant"}, in: admin.FeedCursor{}, out: done{}, chat: true,
	},
	"DELETE /v1/cursors/{name}": {summary: "Delete a saved position, if there is one", query: []string{"tenant"}, out: done{}, chat: true},
	"POST /v1/pieces": {
		summary: "Append to several open messages; may be repeated", query: []string{"tenant"},
		in: admin.PiecesRequest{}, out: admin.PieceResults{}, required: []string{"pieces"}, chat: true,
		example: `{"pieces":[{"from":"bot","kind":"user","to":"bob","seq":"8","append":{"offset":0,"payload":"Yes"}}]}`,
	},
	"GET /v1/changes": {
		summary: "The stored changes after the position since (0: the oldest that is left; now), in their order. With wait, the call waits up to 60 seconds for one",
		query:   []string{"since", "limit:integer", "wait:number", "tenant"}, out: admin.ChangePage{}, gone: true,
	},

	"GET /v1/store":           {summary: "The copies of the stored conversations", out: admin.StoreStatus{}},
	"DELETE /v1/store/loss":   {summary: "Clear the report that the database has lost messages", out: done{}},
	"POST /v1/store/verify":   {summary: "Read all copies of the stored conversations completely, and compare them", out: admin.StoreCheck{}},
	"GET /v1/store/quotas":    {summary: "What each tenant has stored, and may store", out: admin.StoreQuotas{}},
	"PUT /v1/store/quotas":    {summary: "Limit what a tenant may store", in: admin.StoreQuota{}, required: []string{"tenant", "max_bytes"}, out: done{}, example: `{"tenant":"acme","max_bytes":"1000000000"}`},
	"DELETE /v1/store/quotas": {summary: "Remove the quota of a tenant, or with * that of each tenant without its own", query: []string{"!tenant"}, with: "tenant=acme", out: done{}},
	"GET /v1/store/rules":     {summary: "How long messages are kept; without a rule, forever", out: []admin.StoreRule{}},
	"PUT /v1/store/rules":     {summary: "Limit how long messages are kept: all, those of a tenant, or those of a group", in: admin.StoreRule{}, out: done{}, example: `{"group":"lobby","age_seconds":2592000}`},
	"DELETE /v1/store/rules":  {summary: "Remove a rule, so that the next wider one applies", query: []string{"tenant", "group"}, out: done{}},

	"POST /v1/messages": {summary: "Send a message to a client, a group, a user or many", in: admin.SendRequest{}, out: admin.SendResult{}, example: `{"to":"bob","payload":"hi"}`},
	"POST /v1/messages/many": {
		summary: "Send a message to several clients", in: admin.SendManyRequest{}, out: admin.SendManyResult{}, required: []string{"to"}, example: `{"to":["bob","eve"],"payload":"hi"}`,
		statuses: []int{200, 400, 401, 403, 413, 429},
	},
	"GET /v1/mqtt/sessions":             {summary: "One page of a tenant's persistent MQTT sessions", out: admin.MQTTSessionPage{}, query: []string{"tenant", "cursor", "limit:integer"}},
	"DELETE /v1/mqtt/sessions/{client}": {summary: "Delete a persistent MQTT session with its queue and its will, and disconnect its client", query: []string{"tenant"}, out: done{}},

	"GET /v1/mqtt/retained": {
		summary: "One page of a tenant's retained MQTT messages; with payloads, also their payloads and properties",
		query:   []string{"tenant", "cursor", "limit:integer", "filter", "payloads:boolean"}, out: admin.RetainedPage{},
	},
	"GET /v1/mqtt/retained/{topic}": {
		summary: "The retained MQTT message of a topic, with its payload", query: []string{"tenant"}, out: admin.RetainedMessage{},
	},
	"DELETE /v1/mqtt/retained": {
		summary: "Delete the retained MQTT message of a topic, or all that match a filter",
		query:   []string{"topic", "filter", "tenant"}, with: "filter=a/%23", out: done{},
	},
	"POST /v1/mqtt/publish": {
		summary: "Publish an MQTT message", in: admin.PublishRequest{}, out: admin.PublishResult{},
		required: []string{"topic"}, example: `{"topic":"home/lamp","payload":"on"}`,
	},

	"GET /v1/services":          {summary: "One page of a tenant's services", out: admin.ServicePage{}, query: []string{"tenant", "cursor", "limit:integer"}},
	"GET /v1/filters":           {summary: "One page of a tenant's MQTT filters and shared subscriptions", out: admin.FilterPage{}, query: []string{"tenant", "cursor", "limit:integer"}},
	"GET /v1/presence/count":    {summary: "How many clients and users are online, in one tenant or in all", out: admin.PresenceCount{}, query: []string{"tenant"}},
	"GET /v1/presence/{client}": {summary: "Whether a client is online; one called count is asked for with GET /v1/presence", out: admin.Presence{}, query: []string{"tenant"}},
	"GET /v1/presence":          {summary: "Whether a client is online, whatever it is called", out: admin.Presence{}, query: []string{"!client", "tenant"}, with: "client=count"},
	"POST /v1/presence":         {summary: "Who of several clients is online", in: admin.PresenceRequest{}, out: admin.PresenceList{}, required: []string{"clients"}, example: `{"clients":["a","b"]}`},
	"GET /v1/assign":            {summary: "Where a client should connect", out: admin.Assignment{}, query: []string{"!client", "tenant", "transport"}, with: "client=bob"},
	"POST /v1/client-tokens":    {summary: "Sign a login token", in: admin.ClientTokenRequest{}, out: admin.ClientToken{}, required: []string{"client"}, example: `{"client":"bob"}`},

	"POST /v1/api-keys":        {summary: "Create an API key", in: admin.APIKeyRequest{}, out: admin.APIKey{}, required: []string{"scopes"}, example: `{"scopes":["send"]}`},
	"GET /v1/api-keys":         {summary: "List API keys", out: []admin.APIKeyInfo{}},
	"DELETE /v1/api-keys/{id}": {summary: "Revoke an API key, on every node that is up", out: admin.APIKeyRevoked{}},
	"GET /v1/openapi.yaml":     {summary: "This description", content: "application/yaml", statuses: []int{200, 400, 401, 403}},
}

// undescribed are Go's own endpoints, for people with Go's tools, and the files of the console.
func undescribed(rt *route) bool {
	return strings.HasPrefix(rt.path, "/debug/") || rt.path == "/" || strings.HasPrefix(rt.path, "/console/")
}

func (e *endpoint) codes() []int {
	if e.statuses != nil {
		return e.statuses
	}
	if e.gone {
		return append([]int{410}, backendStatuses...)
	}
	return backendStatuses
}

// generator makes schemas of Go types, with their comments as descriptions.
type generator struct {
	schemas  map[string]any
	comments map[string]string // "Type" and "Type.Field"
}
