package handler

import (
	"context"
	"fmt"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/gateway"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/replay"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
	"imroute/node/internal/transport/handover"
)

func (c *Clients) Stored(s *gateway.Session, f *wire.Frame) {
	a := stateOf(s)
	if f.Type == wire.TypeRoster { // it shows what a watch does, and more
		if why := c.Policy.MayWatch(s, wire.ToGroup, f.To, ""); why != nil {
			s.Answer(f.ID, wire.Outcome{Code: why.Code, Text: why.Text})
			return
		}
		c.Coordinator.Handle(s, lastingGroups{a.member, c, s}, f)
		return
	}
	if !f.Type.QueriesStore() && c.awaitLease(s, a, DefaultTimeout) <= 0 {
		s.Ended(f.ID, wire.Outcome{Code: ErrNoLease.Code, Text: ErrNoLease.Text})
		return
	}
	if f.Type == wire.TypeJoin || f.Type == wire.TypeLeave {
		c.changeMembership(s, a, f)
		return
	}
	if f.Type == wire.TypeStatus {
		c.messageStatus(s, a, f)
		return
	}
	if f.Type == wire.TypeSync {
		groups, works := lastingGroups{a.member, c, s}, s.AsksForWork(f)
		if works {
			a.replay.UseLateSync(func() replay.Sync { return c.Coordinator.ExpectUnread(s, groups) })
		}
		a.replay.UseSync(c.Coordinator.ReaderOf(s, groups))
		if works {
			s.UseWorker(c.Coordinator.Work(s, groups, workTerms(s, f)))
			return
		}
	}
	if f.Type.CarriesText() {
		if why := c.maySpeak(s, a, f); why != nil {
			s.Ended(f.ID, wire.Outcome{Code: why.Code, Text: why.Text})
			return
		}
	}
	c.Coordinator.Handle(s, lastingGroups{a.member, c, s}, f)
}

// messageStatus answers a status frame. Its key names a message as that of a send does.
func (c *Clients) messageStatus(s *gateway.Session, a *state, f *wire.Frame) {
	if f.Kind == wire.ToGroup {
		s.Ended(f.ID, wire.Outcome{Code: wire.BadRequest, Text: "status: only a message to one recipient has one"})
		return
	}
	send := &wire.Frame{Keep: 1, To: f.To, Instance: f.Instance, ID: f.ID}
	m := coordinator.SentMessage{From: senderOf(s, send), To: strings.Clone(f.To), ID: c.askedID(s, a.sender, send)}
	if c.isOwnUserOfServer(s, f) { // the session may have changed since isWorkForItself chose the message's sender
		m.OrFrom = handover.StoredSender
	}
	c.Coordinator.AnswerStatus(s, f.ID, m, f.End != 0)
}

// lastingGroups lets a session into groups that its user joined for good, if it may still join
// them.
type lastingGroups struct {
	*routing.Member
	c *Clients
	s *gateway.Session
}

// MayRead implements coordinator.Groups.
func (g lastingGroups) MayRead(group string) bool { return g.c.Policy.MayRead(g.s, group) }

// CountsSelfMade implements coordinator.Groups.
func (g lastingGroups) CountsSelfMade(group string, consented bool) bool {
	return g.c.Policy.CountsSelfMade(g.s, group, consented)
}

// NeedsConsent implements coordinator.Groups.
func (g lastingGroups) NeedsConsent(group string) bool {
	return g.c.Policy.ScreensJoins(g.s) && g.CountsSelfMade(group, true)
}

// AskConsent implements coordinator.Groups.
func (g lastingGroups) AskConsent(ctx context.Context, group string) *wire.Error {
	return g.c.Policy.ScreenJoin(ctx, g.s, group, true)
}

// AnnounceRoom implements coordinator.Clients.
func (c *Clients) AnnounceRoom(group wire.Topic, done func(error)) {
	c.Policy.Guard.AnnounceRoom(group, done)
}

// MayActFor implements coordinator.Clients.
func (c *Clients) MayActFor(ctx context.Context, user wire.ClientID, group string) *wire.Error {
	return c.Policy.MayActFor(ctx, user, group)
}

func (g lastingGroups) Join(t wire.Topic, answered func(*wire.Error)) (inOrder bool) {
	if why := g.c.Policy.MayFollow(g.s, t.Name); why != nil {
		answered(why)
		return true
	}
	return g.Member.Join(t, answered)
}

// Follow implements coordinator.Groups. If the node has no room, the session ends: it would miss the
// group's messages.
func (g lastingGroups) Follow(t wire.Topic) {
	answered := func(why *wire.Error) {
		if why != nil && why.Code != wire.Forbidden && why.Code != wire.Left {
			g.s.Close(wire.Overloaded, fmt.Sprintf("this session cannot follow its group %q: %s", t.Name, why.Text))
		}
	}
	if why := g.c.Policy.MayFollow(g.s, t.Name); why != nil {
		answered(why)
		return
	}
	g.Member.Follow(t, answered)
}

// changeMembership carries out a join or leave with keep.
func (c *Clients) changeMembership(s *gateway.Session, a *state, f *wire.Frame) {
	groups, group, id := lastingGroups{a.member, c, s}, groupOf(s, f.To), f.ID
	if f.Type == wire.TypeLeave {
		c.Coordinator.Handle(leaver{s, c, group}, groups, f)
		return
	}
	answer := func(why *wire.Error) {
		o := wire.Outcome{Code: wire.Joined}
		if why != nil {
			o = wire.Outcome{Code: why.Code, Text: why.Text}
		}
		s.Ended(id, o)
	}
	why := c.Policy.Join(c.ctx, s, f.To, func(asMember bool) {
		if asMember { // a Join could undo a removal that comes before it
			a.member.Join(group, c.stampingJoin(s, f, answer))
			return
		}
		c.Coordinator.Handle(s, groups, f)
	})
	if why != nil {
		answer(why)
	}
}

// stampingJoin returns an answer that first stores the stamp of a member's join, so that no leave that the
// client has abandoned can follow it.
func (c *Clients) stampingJoin(s *gateway.Session, f *wire.Frame, answer func(*wire.Error)) func(*wire.Error) {
	if f.Order == 0 {
		return answer
	}
	op, _ := store.OpOfFrame(f, s.Client(), wire.Sender(s.Client(), s.ID().Instance))
	op.Kind = store.Stay
	return func(why *wire.Error) {
		if why != nil {
			answer(why)
			return
		}
		c.Coordinator.Do(op, DefaultTimeout, func(a store.Answer, why *wire.Error) {
			if why == nil && a.Code == wire.Forbidden { // the fence of that removal takes the session out
				why = wire.Errorf(wire.Forbidden, "the group is private, and the user is no longer a member")
			}
			answer(why)
		})
	}
}

// leaver is a session whose user leaves a group permanently. If the group is private, the answer
// waits until all devices of the user are out of it.
type leaver struct {
	*gateway.Session
	c     *Clients
	group wire.Topic
}

func (l leaver) Ended(id uint64, o wire.Outcome) {
	if o.Code != wire.Left && o.Code != wire.Timeout || !l.c.Policy.Private(l.group.Tenant, l.group.Name) {
		l.Session.Ended(id, o)
		return
	}
	scope := &access.Scope{Tenant: l.group.Tenant, Group: l.group.Name, User: l.Client().User()}
	fence := func(ctx context.Context) error { return l.c.Policy.Guard.Fence(ctx, scope) }
	start := l.c.Policy.Guard.Start
	if o.At == 0 { // the store has named no change
		start = l.c.Policy.Guard.Repeat
	}
	start(fence, func(err error) {
		if err != nil {
			o = wire.Outcome{Code: wire.Timeout, Text: "other devices of the user may still be in the group: leave again"}
		}
		l.Session.Ended(id, o)
	})
}
