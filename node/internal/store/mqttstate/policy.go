package mqttstate

import (
	"cmp"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// This file applies the Decisions of a batch: who may publish, and whose queue may take a message. The
// members of groups are those before the batch, because no join or leave in it is acknowledged yet.

// Membership is a user in a group.
type Membership struct {
	Tenant string `cbor:"1,keyasint,omitempty"`
	Group  string `cbor:"2,keyasint"`
	User   string `cbor:"3,keyasint,omitempty"`
}

func membershipOf(client wire.ClientID, group string) Membership {
	return Membership{client.Tenant, group, client.User()}
}

// privateGroup returns topic if it is a private group, and otherwise "".
func (b *batch) privateGroup(tenant, topic string) string {
	if b.revised() && b.decisions.private[Topic{tenant, topic}] {
		return topic
	}
	return ""
}

// learn reads in one round trip which of these memberships are taken, unless the batch knows it.
func (b *batch) learn(memberships []Membership) {
	if b.members == nil {
		b.members = map[Membership]bool{}
	}
	var asked []Membership
	for _, membership := range memberships {
		if _, known := b.members[membership]; !known {
			b.members[membership], asked = false, append(asked, membership)
		}
	}
	if len(asked) == 0 {
		return
	}
	taken, err := b.rows.Members(asked)
	if err != nil {
		b.err = cmp.Or(b.err, err)
		return
	}
	for i, membership := range asked {
		b.members[membership] = taken[i]
	}
}

// learnAhead reads the memberships that the messages of the batch will need, so that PostgreSQL is not asked
// once for each of them.
func (b *batch) learnAhead() {
	if !b.revised() || len(b.decisions.speakers) == 0 {
		return
	}
	memberships := slices.Clone(b.decisions.speakers)
	for group := range b.decisions.private {
		if len(memberships) < BatchEntries {
			memberships = b.appendListeners(memberships, group.Tenant, group.Name)
		}
	}
	b.learn(memberships)
}

// appendListeners appends a membership for each subscription that matches a group.
func (l *State) appendListeners(memberships []Membership, tenant, group string) []Membership {
	for _, a := range l.audiences(tenant, group) {
		for _, sub := range a.plain {
			memberships = append(memberships, membershipOf(sub.session.client(), group))
		}
		for _, g := range a.shares {
			memberships = g.appendMemberships(memberships, group)
		}
	}
	return memberships
}

func (g *share) appendMemberships(memberships []Membership, group string) []Membership {
	for sub := range g.members {
		memberships = append(memberships, membershipOf(sub.session.client(), group))
	}
	return memberships
}

func (b *batch) isMember(membership Membership) bool {
	if _, known := b.members[membership]; !known {
		b.learn([]Membership{membership})
	}
	return b.members[membership]
}

// eligible tells which sessions may get a message. nil stands for all.
type eligible func(*session) bool

func (e eligible) has(s *session) bool { return e == nil || e(s) }

// membersOf returns who may get a message of a private group. Without a group, everybody may.
func (b *batch) membersOf(group string) eligible {
	if group == "" {
		return nil
	}
	return func(s *session) bool { return b.isMember(membershipOf(s.client(), group)) }
}

// maySpeak reports whether the policy lets a client publish to a topic now.
func (b *batch) maySpeak(client wire.ClientID, topic string) bool {
	if !b.revised() {
		return true
	}
	if len(b.decisions.barred) > 0 && b.decisions.barred[string(Speech{client, topic}.digest())] {
		return false
	}
	group := b.privateGroup(client.Tenant, topic)
	return group == "" || b.isMember(membershipOf(client, group))
}

// listenersFor returns who may get a Publish.
func (b *batch) listenersFor(op *Op, c *Publish) eligible {
	m, err := mqttmsg.Decode(c.Message)
	if err != nil {
		return nil
	}
	return b.listenersOf(op.Client.Tenant, m)
}

// maxUnpaidWill bounds the will that a session may have beyond the quota or the space of the store.
const maxUnpaidWill = 1 << 10

// admitWill returns the will that a resumed session keeps. Such a session may always connect, so a
// small will that does not fit is kept as unpaid, and a large one is not kept.
func (b *batch) admitWill(op *Op, s *session, w *Will) *Will {
	replaces := s.will != nil && !s.will.Unpaid && w.size() <= s.will.size()
	switch {
	case !b.revised() || w == nil || replaces || b.fits(op, RowBytes+w.size()):
		return w
	case w.size() > maxUnpaidWill:
		return nil
	}
	unpaid := *w
	unpaid.Unpaid = true
	return &unpaid
}

// maySendWill reports whether a will that is due is published. It is refused like a publish, except
// that a paid one has its space already. m is its message.
func (b *batch) maySendWill(s *session, w *Will, m *mqttmsg.Message) bool {
	if !b.maySpeak(s.client(), m.Topic) {
		return false
	}
	if b.lostMembership(s, w, m.Topic) {
		return false
	}
	if !w.Unpaid {
		return true
	}
	needsSpace := m.Retain && len(m.Payload) > 0 || m.QoS > 0 && b.subscribersLocked(s.Tenant, m.Topic) > 0
	return !needsSpace || b.fits(b.op, RowBytes+w.size())
}

// mayQueueRetained reports whether a subscriber is a member of each private group whose message matches.
// Otherwise its node must sort the messages, because only that can tell whether a group is open by now.
func (b *batch) mayQueueRetained(sub *subscription, found []*retained) bool {
	var memberships []Membership
	for _, r := range found {
		if r.Private && filter.Match(sub.Filter, r.Topic) {
			memberships = append(memberships, membershipOf(sub.session.client(), r.Topic))
		}
	}
	b.learn(memberships)
	return !slices.ContainsFunc(memberships, func(membership Membership) bool { return !b.members[membership] })
}

// maxDeclines ends the way of a message that the members of a share give back to each other.
const maxDeclines = 16

// decline finishes places that a client may not get, and gives their messages to other members of
// their shares. Clean members are unknown here, so they get none. A batch in the log of an
// earlier release may lack Decisions.
func (b *batch) decline(s *session, declined []Declined) {
	if len(declined) == 0 {
		return
	}
	byPlace := func(x, y Declined) int { return cmp.Compare(x.Place, y.Place) }
	declined = slices.DeleteFunc(declined, func(d Declined) bool { return d.Place <= s.Mark || d.Place > s.reach() })
	if len(declined) == 0 {
		return
	}
	slices.SortStableFunc(declined, byPlace)
	part := span{s.number, declined[0].Place - 1, declined[len(declined)-1].Place}
	chunks, err := scan(b.rows, part.rows())
	var entries []entry
	if err == nil {
		entries, err = part.entries(chunks)
	}
	if err != nil || uint64(len(entries)) != part.upto-part.after {
		b.err = cmp.Or(b.err, err, ErrDamaged)
		return
	}
	for _, d := range declined {
		e := entries[d.Place-part.after-1]
		if e.Share != "" && e.Declines < maxDeclines && mayMove(d.Place, &e, s.Mark, s.Sent, s.Steps) {
			if b.revised() { // otherwise the store may still have a format without these fields
				e.Group, e.Declines = cmp.Or(e.Group, b.privateGroup(s.Tenant, d.Group)), e.Declines+1
			}
			members := b.membersOf(e.Group)
			b.passOn(s.Tenant, e, func(other *session) bool { return other != s && members.has(other) })
		}
		s.step(d.Place, Done)
	}
}
