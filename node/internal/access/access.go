// Package access decides who may join, watch and write in a group, and enforces a change of that on
// all nodes. DESIGN.md says why no excluded user slips through.
//
// The routing table has the rules, and the store of conversations has the persistent members. A
// session is checked when it enters a group, and never when a message is delivered: whoever is
// among a group's sessions gets its messages. A front that delivers in another way, such as by a
// filter, must let its sessions enter each private group through Guard.Enter.
package access

import (
	"context"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/work"
	"imroute/raftfsm"
)

// Config is what a Guard works with. All fields are required.
type Config struct {
	Table Table
	// IsMember reports whether a user is a persistent member. The answer reflects every change that
	// any node has acknowledged before the call.
	IsMember func(ctx context.Context, s Seat) (bool, error)
	// Wait bounds the time that a client waits for IsMember.
	Wait time.Duration
	Host Host
	// Prove returns once Table has every change that was acknowledged before the call.
	Prove func(ctx context.Context) error
	// Ask has Guard.HandleFence called on a node, which may be this one.
	Ask func(ctx context.Context, node wire.NodeID, q *FenceRequest) error
}

// Table is this node's copy of the routing table. *raftfsm.FSM implements it.
type Table interface {
	GroupRules() *raftfsm.GroupRules
	Nodes() []raftfsm.Node
	Applied() uint64
	WaitApplied(ctx context.Context, index uint64) error
	WaitIncarnationEnd(ctx context.Context, id wire.NodeID, inc wire.Incarnation) error
}

// Seat is a user in a group.
type Seat struct {
	Group wire.Topic
	User  string
}

// SeatOf returns the seat of a client's user in a group of its tenant.
func SeatOf(client wire.ClientID, group string) Seat {
	return Seat{wire.Topic{Tenant: client.Tenant, Kind: wire.TopicGroup, Name: group}, client.User()}
}

// Guard guards the groups of one node. Its methods are safe for concurrent use.
type Guard struct {
	cfg Config
	ctx context.Context

	tasks    work.Group
	removals chan struct{} // one for each that is in progress
	repeats  chan struct{} // likewise

	// mu is held for reading from a decision until the session has entered. So a fence that has
	// taken it for writing finds every session that was admitted by what the fence revokes.
	mu     sync.RWMutex
	proofs proofs
}

// New returns a Guard whose work ends with ctx. Its Run must run too.
func New(ctx context.Context, cfg Config) *Guard {
	return &Guard{cfg: cfg, ctx: ctx, removals: make(chan struct{}, maxRemovals), repeats: make(chan struct{}, maxRepeats)}
}

// Private reports whether only persistent members have access to a group.
func (g *Guard) Private(group wire.Topic) bool {
	return g.cfg.Table.GroupRules().Private(group.Tenant, group.Name)
}

// Enter calls enter if the user has access to the group, and otherwise returns why not: Forbidden,
// or Unavailable if the store does not answer. It waits only in a private group, for a user who is
// not known as a member. enter must not block or call the Guard.
func (g *Guard) Enter(ctx context.Context, s Seat, enter func(private bool)) *wire.Error {
	if g.enterKnown(s, enter) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, g.cfg.Wait)
	defer cancel()
	for {
		member, err := g.learn(ctx, s)
		switch {
		case g.enterKnown(s, enter):
			return nil
		case err != nil || ctx.Err() != nil:
			return wire.Errorf(wire.Unavailable, "group %q is private, and this node cannot read its members at the moment", s.Group.Name)
		case !member:
			return notMember(s.Group)
		}
		// A fence has revoked the proof meanwhile.
	}
}

func (g *Guard) enterKnown(s Seat, enter func(private bool)) bool {
	g.mu.RLock()
	defer g.mu.RUnlock()
	private := g.Private(s.Group)
	if private && !g.proofs.has(s) {
		return false
	}
	enter(private)
	return true
}

// learn asks the store, and notes a member unless a fence for the seat has come in between.
// Outsiders are not noted, so a new member has access at once.
func (g *Guard) learn(ctx context.Context, s Seat) (member bool, err error) {
	g.mu.Lock()
	p := g.proofs.begin(s)
	g.mu.Unlock()
	member, err = g.cfg.IsMember(ctx, s)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.proofs.end(s, p, member && err == nil)
	return member, err
}

// MaySend returns why a client may not send to a group, or nil. joined reports whether its session
// is in the group, which proves that it has access. Otherwise MaySend may wait like Enter.
func (g *Guard) MaySend(ctx context.Context, client wire.ClientID, group string, joined func() bool) *wire.Error {
	rules := g.cfg.Table.GroupRules()
	if rules == nil {
		return nil
	}
	s, flags := SeatOf(client, group), rules.Of(client.Tenant, group)
	if flags&raftfsm.GroupPrivate != 0 && !joined() {
		if why := g.Enter(ctx, s, func(bool) {}); why != nil {
			return why
		}
		rules = g.cfg.Table.GroupRules() // a mute may have come during the wait
		flags = rules.Of(client.Tenant, group)
	}
	flags |= rules.Flags(client.Tenant, group, s.User)
	switch {
	case flags&raftfsm.GroupMuted != 0:
		return wire.Errorf(wire.Forbidden, "this user is muted in group %q", group)
	case flags&raftfsm.GroupAnnouncements != 0 && flags&raftfsm.GroupWriter == 0:
		return wire.Errorf(wire.Forbidden, "group %q is for announcements: only its writers and the back end may send", group)
	}
	return nil
}

func notMember(group wire.Topic) *wire.Error {
	return wire.Errorf(wire.Forbidden, "group %q is private, and this user is not a member: only the back end adds members", group.Name)
}
