package access

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
)

// MayRead reports whether a client's token lets it read what is stored of a group. Who may join a
// group may read it. The store gives a user only the messages of its own membership.
func (p *Policy) MayRead(c Client, group string) bool {
	may, decided, _ := c.Grants().Join(wire.TopicGroup, group)
	return may || !decided
}

// MayCatchUp reports whether a device gets a stored message of a group that it has missed. memberOf
// has the present groups of its user. After leaving a private group, a user no longer gets even
// what was sent before.
func (r TableRules) MayCatchUp(tenant, group string, memberOf []string) bool {
	return !r.Private(tenant, group) || slices.Contains(memberOf, group)
}

// MayDequeue returns why a client may not get a message of its MQTT session's queue, or nil. It may have been
// queued for an earlier login, with another token or for a subscription that the join hook now refuses.
// subscribed reports whether a subscription of this login matches.
func (p *Policy) MayDequeue(c Client, topic string, subscribed func() bool) *wire.Error {
	if may, decided, by := c.Grants().Subscribe(topic); decided && !may {
		return wire.Errorf(wire.Forbidden, "%s does not let this client get the queued messages of this topic", by)
	}
	if p.ScreensJoins(c) && !subscribed() {
		return wire.Errorf(wire.Forbidden, "no subscription that the back end has allowed matches this queued message")
	}
	return nil
}

// ForMembers reports whether an MQTT topic is a group for members only. Only then MayReadTopic has to wait.
func (r TableRules) ForMembers(tenant, topic string) bool {
	return r.ForMembersOnly(tenant, topic) && filter.IsGroup(topic)
}

// MayReadTopic reports whether a client gets the queued and the retained messages of a topic. Those
// of a group with the mode Members are only for its members, whatever filter matches.
func (p *Policy) MayReadTopic(ctx context.Context, client wire.ClientID, topic string) (bool, error) {
	if !p.ForMembers(client.Tenant, topic) {
		return true, nil
	}
	m := MembershipOf(client, topic)
	return p.Guard.cfg.Members.IsMember(ctx, m.Group, m.User)
}
