package node

import "imroute/node/backend"

// Types for Config.Hooks.
type (
	Hooks          = backend.Hooks
	PendingMessage = backend.PendingMessage
	PendingJoin    = backend.PendingJoin
	Refusal        = backend.Refusal
)
