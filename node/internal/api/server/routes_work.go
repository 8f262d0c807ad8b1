package server

import (
	"imroute/mesh/wire"
	"imroute/node/internal/api"
)

// workRoutes are about the stored messages that ids work through.
func workRoutes() []route {
	return []route{
		{
			endpoint: "GET /v1/messages/status", query: "!to !key from tenant", scope: wire.ScopeSend, handler: noBody(messageStatus),
			id: "getMessageStatus", summary: "Whether a stored message with a key waits, is done, has failed, has expired or was cancelled",
			example: "?to=job-1&key=order-17",
		},
		{
			endpoint: "POST /v1/messages/cancel", scope: wire.ScopeSend, action: "message.cancel", handler: body(cancelMessage),
			id: "cancelMessage", summary: "Recall a stored message with a key, unless its recipient has started to handle it; may be retried",
			required: "to key", example: `{"to":"job-1","key":"order-17"}`,
		},
		{
			endpoint: "GET /v1/failed-messages", query: "client prefix " + pageQuery, scope: wire.ScopeHistory, page: true, handler: noBody(listFailed),
			id: "listFailedMessages", summary: "One page of the stored messages that ids have set aside, or are still failing at",
		},
		{
			endpoint: "POST /v1/failed-messages/retry", scope: wire.ScopeHistory, action: "failed.retry", long: true,
			handler: resolveFailed((*api.Service).RetryJobs),
			id:      "retryFailedMessages", summary: "Try messages that are set aside again now; with the scope admin, also failing ones",
			example: `{"client":"job-1"}`,
		},
		{
			endpoint: "POST /v1/failed-messages/discard", scope: wire.ScopeHistory, action: "failed.discard", long: true,
			handler: resolveFailed((*api.Service).DiscardJobs),
			id:      "discardFailedMessages", summary: "Give up messages that are set aside; with the scope admin, also failing ones",
			example: `{"client":"job-1"}`,
		},
	}
}
