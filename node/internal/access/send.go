package access

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/filter"
	"imroute/raftfsm"
)

// Message is what the policy needs to know of a message from a client.
type Message struct {
	Kind wire.Kind
	To   string
	Refs []wire.Ref // the stored messages that it forwards
	// Answer says that it answers a request that the client got as an instance of a service. That
	// needs no permission from the token.
	Answer bool
	// Reply says that it is a live answer to any request. It starts no id, and an SDK gives it only to that request.
	Reply bool

	Account *accounts.Account // of an MQTT client; may be nil

	Edit     bool // it replaces the text of a stored message
	Streamed bool // it opens a streamed message, or is a piece of one
}

// MaySend returns why a client may not send a message, or nil. joined reports whether its session is
// in the group m.To, which proves that it has access. If it has returned false, or the message has Refs,
// MaySend may have waited for the store or the join hook.
func (p *Policy) MaySend(ctx context.Context, c Sender, m Message, joined func() bool) *wire.Error {
	if why := p.tokenAllows(c, m); why != nil {
		return why
	}
	switch {
	case m.Edit && p.noEdits && !trusted(c):
		return wire.Errorf(wire.Forbidden, "clients may not edit messages here: the node has --no-client-edits")
	case m.Streamed && p.noStreams && !trusted(c):
		return wire.Errorf(wire.Forbidden, "clients may not send streamed messages here: the node has --no-client-streams")
	}
	if m.isDirect() && !m.Reply {
		to := wire.ClientID{Tenant: c.Client().Tenant, ID: m.To}
		if why := p.MayReachID(to, func() bool { return p.isInvited(c, &m) }); why != nil {
			return why
		}
	}
	if m.Kind == wire.ToGroup {
		if why := p.maySendToGroup(ctx, c, m.To, joined); why != nil {
			return why
		}
	}
	for _, ref := range m.Refs { // otherwise a client could forward to itself what it may not read
		if ref.Kind != wire.ToGroup {
			continue
		}
		if why := p.mayVisit(ctx, c, ref.To, func() bool { return false }, func(bool) {}); why != nil {
			return why
		}
	}
	return nil
}

func (p *Policy) tokenAllows(c Client, m Message) *wire.Error {
	if m.Answer {
		return nil
	}
	return p.defaults.Send(c.Grants(), m.Kind, m.To)
}

// MayReach reports whether grants let a message to a user reach one of its devices. A token for
// client:dora does not reach dora/phone, whichever name the message uses.
func MayReach(grants *auth.Grants, device string) bool {
	may, decided, _ := grants.Send(wire.ToClient, device)
	return may || !decided
}

// MayReachAll reports whether grants let a client send to every device that a user can have. A stored
// message reaches them all, unless it is confined to one.
func MayReachAll(grants *auth.Grants, user string) bool {
	return MayReach(grants, user) && MayReach(grants, user+"/*") // no id has a *, so only an open pattern matches
}

// ScreensMessages reports whether a client's messages to this kind of recipient need ScreenMessage.
func (p *Policy) ScreensMessages(c Client, kind wire.Kind) bool {
	return p.hooks != nil && p.hooks.WantsMessage(kind) && !trusted(c)
}

// ScreenMessage asks the hook about a message, and returns the payload to send. The back end is
// spared what the token forbids, unless the message claims to be an answer: MaySend checks that.
func (p *Policy) ScreenMessage(ctx context.Context, c Client, m PendingMessage, answer bool) ([]byte, *wire.Error) {
	if why := p.tokenAllows(c, Message{Kind: m.Kind, To: m.To, Answer: answer}); why != nil {
		return nil, why
	}
	if !p.ScreensMessages(c, m.Kind) {
		return m.Payload, nil
	}
	return p.hooks.Message(ctx, m)
}

// ScreensPublishes reports whether ScreenPublish asks a hook.
func (p *Policy) ScreensPublishes() bool {
	return p.hooks != nil && p.hooks.WantsMessage(wire.ToGroup)
}

// ScreenPublish asks the token and the hook about an MQTT message or will, and returns the payload to
// publish. Both see its topic m.To as a group. It fills in m.From and m.Kind.
func (p *Policy) ScreenPublish(ctx context.Context, c Client, m PendingMessage) ([]byte, *wire.Error) {
	if why := p.tokenAllows(c, Message{Kind: wire.ToGroup, To: m.To}); why != nil {
		return nil, withID(c, why)
	}
	if !p.ScreensPublishes() {
		return m.Payload, nil
	}
	m.From, m.Kind = c.Client(), wire.ToGroup
	return p.hooks.Message(ctx, m)
}

// withID adds the id of a device to a refusal. An MQTT client may have asked for another id, and does
// not know what %c stands for.
func withID(c Client, why *wire.Error) *wire.Error {
	own := c.Client()
	if own.ID == own.User() {
		return why
	}
	return wire.Errorf(why.Code, "%s: it is logged in as %q", why.Text, own.ID)
}

// MayPublish returns why a message that has passed ScreenPublish may not go to its topic now, or nil.
// joined is as for MaySend.
func (p *Policy) MayPublish(ctx context.Context, c Client, topic string, joined func() bool) *wire.Error {
	if !filter.IsGroup(topic) {
		return nil
	}
	return p.maySendToGroup(ctx, c, topic, joined)
}

// MayUseTopic returns why a client may not publish to a topic that is not a group, or nil. Such a topic cannot
// have members. So unless groups are open by default, the client needs a grant. a may be nil.
func (p *Policy) MayUseTopic(c Client, a *accounts.Account, topic string) *wire.Error {
	mode := p.ModeOf(c.Client().Tenant, "")
	if mode == Open || mode == Granted && (c.IsDevice() || c.OfServer()) || filter.IsGroup(topic) {
		return nil
	}
	if listed, _, _ := c.Grants().Send(wire.ToGroup, topic); listed {
		return nil
	}
	if p.hasACL(a) {
		return p.MayWrite(a, topic)
	}
	return errNoGroup
}

var errNoGroup = wire.Errorf(wire.Forbidden, "groups are private by default, and this topic cannot have members, "+
	"so a token or the ACL file must name it: "+
	"the name of a group has at most %d bytes, no * and no control character, and does not begin with $", wire.MaxTopicName)

// Restricts reports whether ForMembersOnly can be true, or MaySpeak can refuse, for anything.
func (r TableRules) Restricts() bool { return r.Table.GroupRules() != nil || len(r.Table.Bans()) > 0 }

// MaySpeak returns why a client may not publish to a topic even if its user is a member, or nil. The
// writer of the store asks this about each publish and each will. The store knows the members itself.
func (r TableRules) MaySpeak(from wire.ClientID, topic string) *wire.Error {
	if _, banned := r.Table.Ban(from); banned {
		return wire.Errorf(wire.Forbidden, "this client is banned")
	}
	if !filter.IsGroup(topic) { // the client's node has asked MayUseTopic
		return nil
	}
	return mayTalk(r.Table.GroupRules(), MembershipOf(from, topic))
}

// SendsAsMember reports whether a client needs a membership to publish to a group without a setting.
// a may be nil.
func (p *Policy) SendsAsMember(c Client, a *accounts.Account, group string) bool {
	if p.keepsOutOfRooms(c, a, group) {
		return !p.ScreensJoins(c) && p.Guard.knows(MembershipOf(c.Client(), group))
	}
	listed, _, _ := c.Grants().Send(wire.ToGroup, group)
	return p.mustShowRightToJoin(c, listed) && !p.HasGrant(c, group)
}

// MayPublishWill returns why a will that is due may not go to its topic, or nil. Its client may have
// been banned, removed or muted since the login. It may wait for the store.
func (p *Policy) MayPublishWill(ctx context.Context, from wire.ClientID, topic string) *wire.Error {
	if why := p.MaySpeak(from, topic); why != nil {
		return why
	}
	if !filter.IsGroup(topic) {
		return nil
	}
	return p.Guard.Enter(ctx, MembershipOf(from, topic), true, func(bool) {})
}

// MaySendDue returns why a message that a client has scheduled may not go out now that it is due, or nil. Like a will, it
// has no session any more, so its token is not checked again: uninvited is the mark that the message got then. It may wait
// for the store.
func (p *Policy) MaySendDue(ctx context.Context, from wire.ClientID, kind wire.Kind, to string, uninvited bool) *wire.Error {
	if kind == wire.ToGroup {
		return p.MayPublishWill(ctx, from, to)
	}
	if _, banned := p.Table.Ban(from); banned {
		return wire.Errorf(wire.Forbidden, "this client is banned")
	}
	return p.MayReachID(wire.ClientID{Tenant: from.Tenant, ID: to}, func() bool { return !uninvited })
}

// maySendToGroup is the part of MaySend that concerns a group.
func (p *Policy) maySendToGroup(ctx context.Context, c Client, group string, joined func() bool) (why *wire.Error) {
	s := MembershipOf(c.Client(), group)
	listed, _, _ := c.Grants().Send(wire.ToGroup, group)
	switch {
	case !p.mustShowRightToJoin(c, listed):
		if p.ForMembersOnly(s.Group.Tenant, group) && !joined() {
			why = p.Guard.Enter(ctx, s, true, func(bool) {})
		}
	case !joined():
		why = p.mayVisit(ctx, c, group, joined, func(bool) {})
	}
	if why != nil {
		return why
	}
	return mayTalk(p.Table.GroupRules(), s) // last, because a mute may have come during a wait
}

// mayTalk returns why a user who has access to a group may not send to it, or nil.
func mayTalk(rules *raftfsm.GroupRules, s Membership) *wire.Error {
	if rules == nil {
		return nil
	}
	tenant, group := s.Group.Tenant, s.Group.Name
	flags := rules.Of(tenant, group) | rules.Flags(tenant, group, s.User)
	switch {
	case flags&raftfsm.GroupMuted != 0:
		return wire.Errorf(wire.Forbidden, "this user is muted in group %q", group)
	case flags&raftfsm.GroupAnnouncements != 0 && flags&raftfsm.GroupWriter == 0:
		return wire.Errorf(wire.Forbidden, "group %q is for announcements: only its writers and the back end may send", group)
	}
	return nil
}
