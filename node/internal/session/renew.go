package session

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/gateway"
)

// Permit asks the login webhook at a login, and again when a session renews its token. Otherwise a
// client that the back end no longer wants could stay for as long as it gets tokens.
func (c *Clients) Permit(ctx context.Context, s *gateway.Session) (*auth.Grants, error) {
	if a := stateOf(s); a != nil && a.permitted {
		return nil, nil //nolint:nilnil // no further grants
	}
	return c.Backends.Permit(ctx, s.Client())
}

// Regranted applies a session's new permissions to its groups, services and watches.
func (c *Clients) Regranted(s *gateway.Session) {
	a := stateOf(s)
	a.member.Recheck(func(t wire.Topic) *wire.Error { return c.Policy.MayStay(s, t) })
	c.Keeper.Regranted(s)
	if a.watcher != nil && !a.watcher.Recheck() {
		s.Close(wire.Overloaded, "too many watches wait to apply the new token")
	}
}
