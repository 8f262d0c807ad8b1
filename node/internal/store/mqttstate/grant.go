package mqttstate

import (
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// A group without a setting admits its members, and clients with a grant. Only a login knows its grant, so it
// leaves that in the session and in the will. A group is open only by a setting, and every batch that such a
// setting can concern has decisions. So a group that no decisions name has no setting.

// isOpen reports whether a topic needs neither a membership nor a grant here. A topic that is no group cannot get
// members, so the check at delivery is enough for it. isOpen is meaningless for a private group.
func (b *batch) isOpen(tenant, topic string) bool {
	if !filter.IsGroup(topic) {
		return true
	}
	if !b.revised() || len(b.decisions.open) == 0 {
		return false
	}
	return b.decisions.open[string(Topic{Tenant: tenant}.digest())] || b.decisions.open[string(Topic{tenant, topic}.digest())]
}

// listenersOf returns who may get a message. The first session that needs a membership has those of all
// subscribers read, in one round trip.
func (b *batch) listenersOf(tenant string, m *mqttmsg.Message) eligible {
	if private := b.privateGroup(tenant, m.Topic); private != "" {
		return b.membersOf(private)
	}
	var asked, open bool
	return func(s *session) bool {
		if s.Grant.Covers(m) {
			return true
		}
		if !asked {
			asked, open = true, b.isOpen(tenant, m.Topic)
			if !open {
				b.learn(b.membershipsWithoutGrant(tenant, m))
			}
		}
		return open || b.isMember(membershipOf(s.client(), m.Topic))
	}
}

// membershipsWithoutGrant returns those of the subscribers who get a message only as members.
func (l *State) membershipsWithoutGrant(tenant string, m *mqttmsg.Message) (memberships []Membership) {
	for _, a := range l.audiences(tenant, m.Topic) {
		for _, sub := range a.plain {
			if sub.QoS > 0 && !sub.session.Grant.Covers(m) {
				memberships = append(memberships, membershipOf(sub.session.client(), m.Topic))
			}
		}
		for _, g := range a.shares {
			memberships = g.appendMemberships(memberships, m.Topic)
		}
	}
	return memberships
}

// lostMembership reports whether a will needs a membership that its user no longer has.
func (b *batch) lostMembership(s *session, w *Will, topic string) bool {
	return w.OfMember && !b.isOpen(s.Tenant, topic) && !b.isMember(membershipOf(s.client(), topic))
}
