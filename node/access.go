package node

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/gateway"
	"imroute/node/internal/access"
	"imroute/node/presence"
	"imroute/node/route"
	"imroute/raftfsm"
)

// newAccess makes the part that guards private groups. It needs the keeper and the quorum client.
func (n *Node) newAccess() *access.Guard {
	g := access.New(n.ctx, access.Config{
		Table: n.fsm, Host: groupHost{n}, Prove: n.refresh,
		// A session is not read while it waits, so its pings get no answer.
		Wait: min(defaultTimeout, n.cfg.Idle/3),
		IsMember: func(ctx context.Context, s access.Seat) (bool, error) {
			return n.keep.IsMember(ctx, s.Group, s.User)
		},
		Ask: func(ctx context.Context, to wire.NodeID, q *access.FenceRequest) error {
			return n.quorum.Ask(ctx, to, wire.CallFenceGroups, q, &struct{}{})
		},
	})
	n.mesh.Handle(wire.CallFenceGroups, wire.Answer(g.HandleFence))
	return g
}

func (n *Node) runAccess(context.Context) {
	n.access.Run(n.fsm.Subscribe(1024, raftfsm.GroupAccessChanged))
}

// enterGroup calls enter if a session may join a group, and otherwise returns why not. Every join
// that a client asks for goes through it. It may wait for the store.
func (n *Node) enterGroup(ctx context.Context, s *gateway.Session, group string, enter func(private bool)) *wire.Error {
	if why := n.mayJoin(s, group); why != nil {
		return why
	}
	return n.access.Enter(ctx, access.SeatOf(s.Client(), group), enter)
}

// closeIfUndecided ends a session that could be neither admitted to a group nor refused. SDKs would
// give up the group after a refusal, whereas they ask again in their next session.
func closeIfUndecided(s *gateway.Session, why *wire.Error) {
	if why != nil && why.Code == wire.Unavailable {
		s.Close(wire.Overloaded, why.Text)
	}
}

// enterWatch is presence.Config.Enter.
func (n *Node) enterWatch(h presence.Holder, group string, enter func()) *wire.Error {
	why := n.access.Enter(n.ctx, access.SeatOf(h.Client(), group), func(bool) { enter() })
	if s, ok := h.(*gateway.Session); ok {
		closeIfUndecided(s, why)
	}
	return why
}

// maySendToGroup returns why a session may not send to a group, or nil. deadline is that of the
// message, by clock.Now.
func (c clients) maySendToGroup(s *gateway.Session, a *attached, group string, deadline time.Duration) *wire.Error {
	outside, closed := false, wire.None
	why := c.n.access.MaySend(c.n.ctx, s.Client(), group, func() bool {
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
		return errNoLease
	case s.CloseCode() != closed:
		return wire.Errorf(wire.Unavailable, "the session has ended")
	}
	return nil
}

// changeMembership carries out a join or leave with keep.
func (c clients) changeMembership(s *gateway.Session, a *attached, f *wire.Frame) {
	groups, group, id := lastingGroups{a.member, c.n, s}, groupOf(s, f.To), f.ID
	if f.Type == wire.TypeLeave {
		c.n.keep.Handle(leaver{s, c.n, group}, groups, f)
		return
	}
	answer := func(why *wire.Error) {
		o := wire.Outcome{Code: wire.Joined}
		if why != nil {
			o = wire.Outcome{Code: why.Code, Text: why.Text}
		}
		s.Ended(id, o)
	}
	why := c.n.enterGroup(c.n.ctx, s, f.To, func(private bool) {
		if private { // the user is a member. An op could undo a removal that comes before it
			a.member.Join(group, answer)
			return
		}
		c.n.keep.Handle(s, groups, f)
	})
	if why != nil {
		answer(why)
	}
}

// leaver is a session whose user leaves a group permanently. If the group is private, the answer
// waits until all devices of the user are out of it.
type leaver struct {
	*gateway.Session
	n     *Node
	group wire.Topic
}

func (l leaver) Ended(id uint64, o wire.Outcome) {
	if o.Code != wire.Left && o.Code != wire.Timeout || !l.n.access.Private(l.group) {
		l.Session.Ended(id, o)
		return
	}
	scope := &access.Scope{Tenant: l.group.Tenant, Group: l.group.Name, User: l.Client().User()}
	fence := func(ctx context.Context) error { return l.n.access.Fence(ctx, scope) }
	start := l.n.access.Start
	if o.At == 0 { // the store has named no change
		start = l.n.access.Repeat
	}
	start(fence, func(err error) {
		if err != nil {
			o = wire.Outcome{Code: wire.Timeout, Text: "other devices of the user may still be in the group: leave again"}
		}
		l.Session.Ended(id, o)
	})
}

// groupHost is the node as access.Host.
type groupHost struct{ n *Node }

func (h groupHost) Groups() []wire.Topic {
	groups := h.n.presence.WatchedGroups()
	if topics := h.n.topics(); topics != nil {
		groups = append(groups, topics.Groups()...)
	}
	return groups
}

func (h groupHost) members(group wire.Topic) []*route.Member {
	if topics := h.n.topics(); topics != nil {
		return topics.Members(group)
	}
	return nil
}

func (h groupHost) Users(group wire.Topic) []string {
	users := h.n.presence.Watchers(group)
	for _, m := range h.members(group) {
		users = append(users, m.Client().User())
	}
	return users
}

func (h groupHost) Expel(group wire.Topic, users map[string]bool, why *wire.Error) {
	for _, m := range h.members(group) {
		if users[m.Client().User()] {
			m.Expel(group, why)
		}
	}
	for user := range users { // the sessions that follow the group
		h.n.keep.Exclude(group, user)
	}
	if h.n.access.Private(group) {
		h.n.presence.Expel(group, users, why.Text)
	}
}

func (h groupHost) Flush(ctx context.Context) error { return h.n.keep.Flush(ctx) }
