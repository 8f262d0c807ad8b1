package access

import (
	"context"

	"imroute/mesh/wire"
)

// HasGrant reports whether a client may be in a group of the mode Granted without being a member. The client has
// passed ScreenJoin or ScreenSubscription, so a join hook has agreed. A device has a grant for every group, and
// Admits decides about each message instead.
func (p *Policy) HasGrant(c Client, group string) bool {
	if c.IsDevice() || p.ScreensJoins(c) || c.OfServer() {
		return true
	}
	may, _, _ := c.Grants().Join(wire.TopicGroup, group)
	return may
}

// CountsSelfMade reports whether a persistent membership that the client's user has made for itself counts for this
// session. It does while the session could make it again. consented says that the session has passed ScreenJoin for
// it. CountsSelfMade does not wait.
func (p *Policy) CountsSelfMade(c Client, group string, consented bool) bool {
	switch mode := p.ModeOf(c.Client().Tenant, group); {
	case mode == Members:
		return false
	case p.ScreensJoins(c):
		return consented
	default:
		return mode == Open || p.HasGrant(c, group)
	}
}

func (p *Policy) hasJoinHook() bool { return p.hooks != nil && p.hooks.WantsJoins() }

// visitorHasGrant is HasGrant for a fence. A session whose client is away is asked when the client returns.
func (p *Policy) visitorHasGrant(v Visitor, group string) bool {
	if v.Client == nil {
		return true
	}
	listed, _, _ := v.Client.Grants().Watch(wire.ToGroup, group)
	return v.Watches && listed || p.HasGrant(v.Client, group)
}

// mustShowRightToJoin reports whether a client that acts on a group from outside needs mayVisit. listed says that
// its token's list for the action allows the group.
func (p *Policy) mustShowRightToJoin(c Client, listed bool) bool {
	return !listed && p.PrivateByDefault() && !c.IsDevice()
}

// mayVisit is Join for a client that sends to a group, or watches it, without being in it. It asks the join hook
// itself. A member whom the back end has added needs no consent of the hook, as its sessions follow the group
// without one. joined is as for MaySend.
func (p *Policy) mayVisit(ctx context.Context, c Client, group string, joined func() bool, enter func(asMember bool)) *wire.Error {
	if why := tokenAllowsJoin(c, group); why != nil {
		return why
	}
	if p.ScreensJoins(c) && !joined() {
		if why := p.hookAllowsVisit(ctx, c, group); why != nil {
			return why
		}
	}
	return p.Enter(ctx, c, group, enter)
}

func (p *Policy) hookAllowsVisit(ctx context.Context, c Client, group string) *wire.Error {
	fences := p.Guard.fences.Load()
	if c.Consents().hasVisit(group, fences) {
		return nil
	}
	_, why := p.askJoinHook(ctx, c, PendingJoin{Group: group})
	if why != nil && why.Code == wire.Forbidden {
		ctx, cancel := context.WithTimeout(ctx, p.Guard.cfg.Wait)
		defer cancel()
		switch member, err := p.Guard.learn(ctx, MembershipOf(c.Client(), group)); {
		case err != nil:
			return unreadableMembers(group)
		case member:
			why = nil
		}
	}
	if why == nil {
		c.Consents().addVisit(group, fences)
	}
	return why
}
