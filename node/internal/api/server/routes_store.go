package server

import (
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// historyRoutes read and change stored conversations, and the users' blocks.
func historyRoutes() []route {
	return []route{
		{
			endpoint: "GET /v1/users/{user}/conversations", query: "since tenant",
			scope: wire.ScopeHistory, page: true, handler: ofUser(conversations),
			id: "listConversations", summary: "A user's stored conversations that changed after since",
		},
		{
			endpoint: "GET /v1/users/{user}/conversations/{kind}/{with}", query: "before after refs_of former:boolean limit:integer tenant",
			scope: wire.ScopeHistory, page: true, handler: ofUser(messages),
			id: "listMessages", summary: "One page of a conversation; kind is user or group. With former, of the memberships that have ended",
		},
		// The first match counts, so this stands before the routes of a message.
		{
			endpoint: "PUT /v1/users/{user}/conversations/{kind}/{with}/preferences", query: "tenant",
			scope: wire.ScopeHistory, action: "user.prefer", handler: body(setPreferences),
			id: "setPreferences", summary: "Mute a conversation for the user, or set the user's own data for it",
			example: `{"muted":true}`,
		},
		{
			endpoint: "DELETE /v1/users/{user}/conversations/{kind}/{with}/{seq}", query: "tenant",
			scope: wire.ScopeHistory, action: "message.recall", handler: ofMessage((*api.Service).Recall),
			id: "recallMessage", summary: "Recall a message that the user has sent",
		},
		{
			endpoint: "PUT /v1/users/{user}/conversations/{kind}/{with}/{seq}", query: "tenant",
			scope: wire.ScopeHistory, action: "message.edit", payloads: true, handler: ofStored(editMessage),
			id: "editMessage", summary: "Replace the payload of a message that the user has sent",
			example: `{"payload":"hello again"}`,
		},
		{
			endpoint: "POST /v1/users/{user}/conversations/{kind}/{with}/{seq}/append", query: "tenant",
			scope: wire.ScopeHistory, action: "message.append", payloads: true, handler: ofStored(appendPiece),
			id: "appendToMessage", summary: "Add a piece to an open message of the user, end it, or stop it",
			example: `{"offset":5,"payload":" world","end":true}`,
		},
		{
			endpoint: "PUT /v1/users/{user}/conversations/{kind}/{with}/{seq}/data", query: "tenant",
			scope: wire.ScopeHistory, action: "message.data", payloads: true, handler: ofStored(setMessageData),
			id: "setMessageData", summary: "Replace the data of a message that the user has sent",
			required: "data", example: `{"data":{"sources":["faq"]}}`,
		},
		{
			endpoint: "GET /v1/users/{user}/conversations/{kind}/{with}/{seq}/reactions", query: "key cursor limit:integer tenant",
			scope: wire.ScopeHistory, handler: ofStored(listReactions),
			id: "listReactions", summary: "One page of who has reacted to a message",
		},
		{
			endpoint: "PUT /v1/users/{user}/conversations/{kind}/{with}/{seq}/reactions/{key}", query: "tenant",
			scope: wire.ScopeHistory, action: "message.react", handler: setReaction(true),
			id: "addReaction", summary: "Set a reaction of the user",
		},
		{
			endpoint: "DELETE /v1/users/{user}/conversations/{kind}/{with}/{seq}/reactions/{key}", query: "tenant",
			scope: wire.ScopeHistory, action: "message.unreact", handler: setReaction(false),
			id: "removeReaction", summary: "Remove a reaction of the user",
		},
		{
			endpoint: "PUT /v1/users/{user}/conversations/{kind}/{with}/{seq}/read", query: "tenant",
			scope: wire.ScopeHistory, action: "message.read", handler: ofMessage((*api.Service).MarkRead),
			id: "markRead", summary: "Mark everything up to a message as read",
		},
		{
			endpoint: "DELETE /v1/users/{user}/history", query: "tenant",
			scope: wire.ScopeHistory, action: "history.delete", handler: ofUser(forgetUser),
			id: "deleteUserData", summary: "Delete what is stored of a user; may be retried",
		},
		{
			endpoint: "GET /v1/users/{user}/export", query: "tenant",
			scope: wire.ScopeHistory, action: "user.export", handler: streamOf[admin.ExportLine]((*Server).exportUser),
			id:      "exportUser",
			summary: "All that is stored of a user: one ExportLine per line. The last line of a complete export has the type end",
		},
		{
			endpoint: "GET /v1/users/{user}/unread", query: "tenant", scope: wire.ScopeHistory, handler: ofUser(unread),
			id: "getUnread", summary: "The user's total of unread messages, as a push has it",
		},
		{
			endpoint: "POST /v1/import",
			scope:    wire.ScopeHistory, action: "history.import", payloads: true, handler: body(importMessages),
			id: "importMessages", summary: "Store messages of another system with their original times; may be retried",
			required: "messages", example: `{"messages":[{"key":"m-1","from":"alice","kind":"user","to":"bob","time":"2024-05-01T12:00:00Z","payload":"hello"}]}`,
		},
		{
			endpoint: "GET /v1/users/{user}/blocks", query: "tenant", scope: wire.ScopeKick, handler: ofUser(listBlocked),
			id: "listBlocks", summary: "The users whom a user blocks",
		},
		{
			endpoint: "PUT /v1/users/{user}/blocks/{with}", query: "tenant",
			scope: wire.ScopeKick, action: "user.block", handler: setBlocked(true),
			id: "blockUser", summary: "Make a user block another one, on every node",
		},
		{
			endpoint: "DELETE /v1/users/{user}/blocks/{with}", query: "tenant",
			scope: wire.ScopeKick, action: "user.unblock", handler: setBlocked(false),
			id: "unblockUser", summary: "End a block, if there is one",
		},
		{
			endpoint: "GET /v1/changes", query: "since limit:integer wait:number tenant",
			scope: wire.ScopeHistory, long: true, page: true, handler: noBody(changes),
			id:       "listChanges",
			summary:  "The stored changes after the position since (0: the oldest that is left; now), in their order. With wait, the call waits up to 60 seconds for one",
			statuses: append([]int{410}, serviceStatuses...),
		},
		{
			endpoint: "GET /v1/cursors/{name}", query: "tenant", scope: wire.ScopeHistory, handler: ofCursor(getCursor),
			id: "getCursor", summary: "The position of the feed that is saved under a name",
		},
		{
			endpoint: "PUT /v1/cursors/{name}", query: "tenant",
			scope: wire.ScopeHistory, action: "cursor.set", handler: ofCursor(setCursor),
			id: "setCursor", summary: "Save a position of the feed under a name",
		},
		{
			endpoint: "DELETE /v1/cursors/{name}", query: "tenant",
			scope: wire.ScopeHistory, action: "cursor.delete", handler: ofCursor(deleteCursor),
			id: "deleteCursor", summary: "Delete a saved position, if there is one",
		},
		{
			endpoint: "POST /v1/pieces", query: "tenant",
			scope: wire.ScopeHistory, action: "message.append-many", payloads: true, handler: body(appendPieces),
			id: "appendToMessages", summary: "Append to several open messages; may be retried",
			required: "pieces", example: `{"pieces":[{"from":"bot","kind":"user","to":"bob","seq":"8","append":{"offset":0,"payload":"Yes"}}]}`,
		},
	}
}

// storeRoutes manage the store as a whole.
func storeRoutes() []route {
	return []route{
		{
			endpoint: "GET /v1/store", scope: wire.ScopeRead, handler: ask((*api.Service).StoreStatus),
			id: "getStore", summary: "The replicas of the stored conversations",
		},
		{
			endpoint: "POST /v1/store/verify", action: "store.verify", long: true, handler: noBody(verifyStore),
			id: "verifyStore", summary: "Read all replicas of the stored conversations completely, and compare them",
		},
		{
			endpoint: "DELETE /v1/store/loss", action: "store.acknowledge_loss", handler: noBody(acknowledgeLoss),
			id: "acknowledgeStoreLoss", summary: "Clear the report that the database has lost messages",
		},
		{
			endpoint: "GET /v1/store/rules", handler: ask((*api.Service).StoreRules),
			id: "listStoreRules", summary: "How long messages are kept; without a rule, forever",
		},
		{
			endpoint: "PUT /v1/store/rules", action: "store.rule", handler: body(setStoreRule),
			id: "setStoreRule", summary: "Limit how long messages are kept: all, those of a tenant, or those of a group",
			example: `{"group":"lobby","age_seconds":2592000}`,
		},
		{
			endpoint: "DELETE /v1/store/rules", query: "tenant group", action: "store.rule-remove", handler: noBody(removeStoreRule),
			id: "removeStoreRule", summary: "Remove a rule, so that the next wider one applies",
		},
		{
			endpoint: "GET /v1/store/quotas", handler: ask((*api.Service).StoreQuotas),
			id: "listQuotas", summary: "What each tenant has stored, and may store",
		},
		{
			endpoint: "PUT /v1/store/quotas", action: "store.quota", handler: body(setStoreQuota),
			id: "setQuota", summary: "Limit what a tenant may store",
			required: "tenant max_bytes", example: `{"tenant":"acme","max_bytes":"1000000000"}`,
		},
		{
			endpoint: "DELETE /v1/store/quotas", query: "!tenant", action: "store.quota-remove", handler: noBody(removeStoreQuota),
			id: "removeQuota", summary: "Remove the quota of a tenant, or with * that of each tenant without its own",
			example: "?tenant=acme",
		},
	}
}
