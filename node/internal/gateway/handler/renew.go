package handler

import (
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/gateway"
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
	ungranted := c.groupsWithoutAccess(s, a)
	a.member.Recheck(func(t wire.Topic) *wire.Error { return cmp.Or(c.Policy.MayStay(s, t), ungranted[t]) })
	c.Coordinator.Regranted(s)
	if a.watcher != nil && !a.watcher.Recheck() {
		s.Close(wire.Overloaded, "too many watches wait to apply the new token")
	}
}

// groupsWithoutAccess returns the groups that a session was in by a grant which it has lost, and why it must leave.
// It may wait for the store.
func (c *Clients) groupsWithoutAccess(s *gateway.Session, a *state) map[wire.Topic]*wire.Error {
	refusals := map[wire.Topic]*wire.Error{}
	for _, t := range a.member.Topics() {
		if t.Kind != wire.TopicGroup || a.member.Lasting(t) || c.Policy.MayStay(s, t) != nil {
			continue
		}
		why := c.Policy.Enter(c.ctx, s, t.Name, func(bool) {})
		if why != nil && why.Code == wire.Unavailable {
			closeIfUndecided(s, why)
			return nil
		}
		refusals[t] = why
	}
	return refusals
}
