package session

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/gateway"
	"imroute/node/internal/access"
)

// enterGroup calls enter if a session may join a group, and otherwise returns why not. Every join
// that a client asks for goes through it. It may wait for the store.
func (c *Clients) enterGroup(ctx context.Context, s *gateway.Session, group string, enter func(private bool)) *wire.Error {
	if why := c.mayJoin(s, group); why != nil {
		return why
	}
	return c.Access.Enter(ctx, access.SeatOf(s.Client(), group), enter)
}

// closeIfUndecided ends a session that could be neither admitted to a group nor refused. SDKs would
// give up the group after a refusal, whereas they ask again in their next session.
func closeIfUndecided(s *gateway.Session, why *wire.Error) {
	if why != nil && why.Code == wire.Unavailable {
		s.Close(wire.Overloaded, why.Text)
	}
}

// maySendToGroup returns why a session may not send to a group, or nil. deadline is that of the
// message, by clock.Now.
func (c *Clients) maySendToGroup(s *gateway.Session, a *state, group string, deadline time.Duration) *wire.Error {
	outside, closed := false, wire.None
	why := c.Access.MaySend(c.ctx, s.Client(), group, func() bool {
		outside = !a.member.Has(groupOf(s, group))
		if outside {
			closed = s.CloseCode()
		}
		return !outside
	})
	if why != nil || !outside {
		return why
	}
	// The store may have taken its time.
	switch now := clock.Now(); {
	case now >= deadline:
		return wire.Errorf(wire.Unavailable, "the members of group %q could not be read within the time-out", group)
	case !c.owns(a, now):
		return ErrNoLease
	case s.CloseCode() != closed:
		return wire.Errorf(wire.Unavailable, "the session has ended")
	}
	return nil
}
