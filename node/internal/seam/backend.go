package seam

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/auth"
)

// Backend completes gateway.Backend. S is *gateway.Session.
type Backend[S any] interface {
	renewer[S]
	advertiser
}

// renewer takes part in renewals. Both methods run on the session's read goroutine.
type renewer[S any] interface {
	// Permit returns grants that must allow an action besides the token's, or refuses the renewal
	// as Backend.Login refuses a login.
	Permit(ctx context.Context, s S) (*auth.Grants, error)

	// Regranted says that s.Grants has changed. It ends what the client may no longer do.
	Regranted(s S)
}

// Blocker knows whom users block. Both methods may wait until ctx ends.
type Blocker interface {
	SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error
	Blocked(ctx context.Context, user wire.ClientID) ([]string, error)
}

type advertiser interface {
	// Advertised returns the address that this node publishes for a transport, or "".
	Advertised(transport string) string
}

// BackendOf adapts a gateway.Backend.
func BackendOf[S any](released any) Backend[S] {
	absent := plainBackend[S]{}
	return struct {
		renewer[S]
		advertiser
	}{
		Or[renewer[S]](released, absent),
		Or[advertiser](released, absent),
	}
}

// BlockerOf adapts a gateway.Backend. The node itself gives the gateway functions instead.
func BlockerOf(released any) Blocker { return Or[Blocker](released, noBlocking{}) }

type noBlocking struct{}

// plainBackend has the defaults of Backend.
type plainBackend[S any] struct{}

var errNoBlocking = wire.Errorf(wire.Refused, "this node does not know blocking")

func (plainBackend[S]) Permit(context.Context, S) (*auth.Grants, error) {
	return nil, nil //nolint:nilnil // no further grants
}

func (plainBackend[S]) Regranted(S) {}

func (noBlocking) SetBlocked(context.Context, wire.ClientID, string, bool) error {
	return errNoBlocking
}

func (noBlocking) Blocked(context.Context, wire.ClientID) ([]string, error) {
	return nil, errNoBlocking
}

func (plainBackend[S]) Advertised(string) string { return "" }
