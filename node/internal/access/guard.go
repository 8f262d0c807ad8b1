package access

import (
	"context"
	"sync"
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
)

// Membership is a user in a group.
type Membership struct {
	Group wire.Topic
	User  string
}

// MembershipOf returns the membership of a client's user in a group of its tenant.
func MembershipOf(client wire.ClientID, group string) Membership {
	return Membership{wire.Topic{Tenant: client.Tenant, Kind: wire.TopicGroup, Name: group}, client.User()}
}

// Guard knows who has access to the private groups, and takes out who has lost it. Its methods are
// safe for concurrent use.
type Guard struct {
	cfg    Config
	ctx    context.Context
	policy *Policy

	tasks     work.Group
	removals  chan struct{} // one for each that is in progress
	repeats   chan struct{} // likewise
	additions chan struct{} // likewise, see AnnounceRoom

	vacant      vacantNames
	storeIsAway atomic.Bool // see WatchForStore

	// mu is held for reading from a decision until the session has entered. So a fence that has
	// taken it for writing finds every session that was admitted by what the fence revokes.
	mu        sync.RWMutex
	proofs    proofs
	announced map[wire.Topic]bool // see AnnounceRoom
	fences    atomic.Uint32       // changed under mu
}

func newGuard(ctx context.Context, cfg Config, p *Policy) *Guard {
	return &Guard{
		cfg: cfg, ctx: ctx, policy: p,
		removals: make(chan struct{}, maxRemovals), repeats: make(chan struct{}, maxRepeats), additions: make(chan struct{}, maxAdditions),
	}
}

// Rules returns the decisions that need only the routing table.
func (g *Guard) Rules() TableRules { return g.policy.TableRules }

func (g *Guard) modeOf(group wire.Topic) Mode { return g.policy.ModeOf(group.Tenant, group.Name) }

// Enter carries out Policy.Enter. granted says that the client has a grant for the group.
func (g *Guard) Enter(ctx context.Context, s Membership, granted bool, enter func(asMember bool)) *wire.Error {
	if g.enterKnown(s, granted, enter) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, g.cfg.Wait)
	defer cancel()
	for {
		member, err := g.learn(ctx, s)
		switch {
		case g.enterKnown(s, granted, enter):
			return nil
		case err != nil || ctx.Err() != nil:
			return unreadableMembers(s.Group.Name)
		case !member:
			return notMember(s.Group.Name, g.modeOf(s.Group))
		}
		// A fence has revoked the proof meanwhile.
	}
}

func (g *Guard) enterKnown(s Membership, granted bool, enter func(asMember bool)) bool {
	g.mu.RLock()
	defer g.mu.RUnlock()
	mode := g.modeOf(s.Group)
	asMember := mode == Members || mode == Granted && !granted
	if asMember && !g.proofs.has(s) {
		return false
	}
	enter(asMember)
	return true
}

// knows reports whether the node has a proof of a membership.
func (g *Guard) knows(s Membership) bool {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.proofs.has(s)
}

// learn asks the store, and records a member unless a fence for the membership has come in between.
// Outsiders are not noted, so a new member has access at once.
func (g *Guard) learn(ctx context.Context, s Membership) (member bool, err error) {
	g.mu.Lock()
	p := g.proofs.begin(s)
	g.mu.Unlock()
	member, err = g.cfg.Members.IsMember(ctx, s.Group, s.User)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.proofs.end(s, p, member && err == nil)
	return member, err
}

func unreadableMembers(group string) *wire.Error {
	return wire.Errorf(wire.Unavailable, "group %q is private, and this node cannot read its members at the moment", group)
}

func notMember(group string, mode Mode) *wire.Error {
	if mode == Members {
		return wire.Errorf(wire.Forbidden, "group %q is private, and this user is not a member: only the back end adds members, as `imctl group add` does", group)
	}
	return wire.Errorf(wire.Forbidden, "group %q is private: add the user with `imctl group add`, "+
		"allow it by the token's join list, the join hook or an ACL file, or open it with `imctl group set --access open`", group)
}
