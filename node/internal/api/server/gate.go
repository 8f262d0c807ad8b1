package server

import (
	"context"

	"imroute/node/admin"
	"imroute/node/internal/api"
)

// gate decides whether the node serves, and whom. It is the part of api.Service that the server asks before
// a handler runs. Handlers call the service directly, so a new route adds nothing here.
type gate interface {
	// Ready and ReadyForRollout do not block.
	Ready() admin.Readiness
	ReadyForRollout() admin.Readiness
	// CheckLevel returns an error while the cluster's feature level is too low for this node. The server then
	// makes only the calls that report a state.
	CheckLevel(ctx context.Context) error
	// Superseded returns why the node has stopped serving, or "". Operators can then still read.
	Superseded() string
	// Throttle precedes each call but the health checks, and waits while the node is overloaded.
	Throttle()

	// CheckToken reports whether a bearer token is one of the operators'. It does not block.
	CheckToken(token string) bool
	// CheckKey returns what an API key may do, or false for an unknown or invalid key. It does not block, and
	// compares in constant time.
	CheckKey(key string) (api.Key, bool)
	// ConfirmCaller precedes both checks. It fails if they might accept this secret although it was revoked.
	ConfirmCaller(ctx context.Context, secret string) error
	// KeyCatchUp follows a refusal by either check. Unless it fails, both then know the newest secrets. Anybody
	// can send keys, so it has to limit how often it does any work.
	KeyCatchUp(ctx context.Context, key string) error
}
