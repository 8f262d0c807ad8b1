package access

import (
	"context"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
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
// itself. A member needs no consent of the hook, as its sessions follow the group without one. joined is as for
// MaySend.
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
	if p.consents.has(c.Client(), group, fences) {
		return nil
	}
	why := p.askJoinHook(ctx, c, group, false)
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
		p.consents.add(c.Client(), group, fences)
	}
	return why
}

// Limits of the consents that a node remembers.
const (
	consentLifetime = time.Minute
	maxConsents     = 100_000
)

// consents remembers who may act on a group from outside, so that the join hook is not asked about each message.
// A fence ends all of them. The zero value is ready.
type consents struct {
	mu sync.RWMutex
	of map[visit]consent
}

type visit struct {
	client wire.ClientID
	group  string
}

type consent struct {
	fences uint32        // the count before the question
	ends   time.Duration // by clock.Now
}

func (cs *consents) has(client wire.ClientID, group string, fences uint32) bool {
	cs.mu.RLock()
	defer cs.mu.RUnlock()
	c, found := cs.of[visit{client, group}]
	return found && c.fences == fences && clock.Now() < c.ends
}

func (cs *consents) add(client wire.ClientID, group string, fences uint32) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.of == nil || len(cs.of) >= maxConsents {
		cs.of = map[visit]consent{}
	}
	cs.of[visit{client, strings.Clone(group)}] = consent{fences, clock.Now() + consentLifetime}
}
