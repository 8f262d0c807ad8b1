package node

import (
	"imroute/node/backend"
	"imroute/node/internal/routing/message"
)

// Types for Config.Hooks.
type (
	Hooks          = backend.Hooks
	PendingMessage = backend.PendingMessage
	MQTTDetails    = message.Details
	PendingJoin    = backend.PendingJoin
	Refusal        = backend.Refusal
)
