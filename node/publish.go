package node

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/gateway"
	"imroute/node/internal/filter"
	"imroute/node/internal/mqtt/stored"
	"imroute/node/route"
)

// A publish is a message to a topic. The caller sets To, Payload, Props, a rising Counter, and Ack:
// none for no outcome, owner for at least once, client for exactly once. The message is valid only
// during the call. See route.Router.Publish for the outcome, which to gets unless it is nil.
//
// Sessions may get the message during the call, also that of the publisher. So the caller must hold
// no lock that a delivery needs.

// kindOf returns the kind of a message to a topic.
func kindOf(topic string) wire.Kind {
	if filter.IsGroup(topic) {
		return wire.ToGroup
	}
	return wire.ToTopic
}

// MayPublish returns why a session may not publish to a topic now, or nil. It does not look at the
// session's token. It may wait for the lease and for the store.
func (c clients) MayPublish(s *gateway.Session, topic string) *wire.Error {
	a := s.Attachment.(*attached)
	now := clock.Now()
	if !c.owns(a, now) && c.awaitLease(s, a, defaultTimeout) <= 0 {
		return errNoLease
	}
	if c.n.fsm.GroupRules() == nil || !filter.IsGroup(topic) {
		return nil
	}
	return c.maySendToGroup(s, a, topic, clock.Now()+defaultTimeout)
}

// Publish sends a message that does not pass the store. It waits like MayPublish, and for room.
func (c clients) Publish(s *gateway.Session, to route.Sender, m *wire.Forward) {
	c.sign(s, m)
	if why := c.MayPublish(s, m.To); why != nil {
		c.n.router.Refuse(orNobody(to), m, why)
		return
	}
	a := s.Attachment.(*attached)
	mayWait := func() bool { return c.owns(a, clock.Now()) }
	c.n.router.Publish(orNobody(to), m, route.Publishing{MayWait: mayWait, Connected: true})
}

// LiveShares returns the rows of the shares that the store must leave to PublishStored, and of those
// that it leaves only if it has no member.
func (c clients) LiveShares(tenant, topic string) (live, mixed []string) {
	return c.n.router.LiveShares(tenant, kindOf(topic), topic, stored.MaxMixed)
}

// PublishStored sends a message that has passed MayPublish and then the store. Of the shares, only
// those in served get it. A pinned repeat goes to its pinned shares, and to nobody else. PublishStored
// does not block.
func (c clients) PublishStored(s *gateway.Session, to route.Sender, m *wire.Forward, served []string, pinned *route.Pinned) {
	c.sign(s, m)
	a := s.Attachment.(*attached)
	if !c.owns(a, clock.Now()) {
		c.n.router.Refuse(orNobody(to), m, errNoLease)
		return
	}
	how := route.Publishing{Stored: true, Pinned: pinned}
	if pinned != nil && pinned.Repeat {
		how.SharesOnly = true
	} else {
		how.Serves = func(share string) bool { return slices.Contains(served, share) }
		how.Expected, how.Connected = served, true
	}
	if pinned != nil && !pinned.Repeat { // a repeat needs a new connection, which must fence this one first
		pinned.Alone = func() bool { return s.CloseCode() == wire.None && c.owns(a, clock.Now()) }
	}
	c.n.router.Publish(orNobody(to), m, how)
}

// sign names the sender of a publish.
func (c clients) sign(s *gateway.Session, m *wire.Forward) {
	m.Tenant, m.From, m.Kind = s.Client().Tenant, s.Client().ID, kindOf(m.To)
	m.Instance = s.Attachment.(*attached).publisher()
}

// publisher returns the instance in the session's publishes. They take another lane than direct
// messages, so they have one of their own.
func (a *attached) publisher() uint64 { return max(^a.sender, 1) }

// publishAs sends a message in the name of a client that need not be connected. It does not block.
func (n *Node) publishAs(from wire.ClientID, to route.Sender, m *wire.Forward, how route.Publishing) {
	m.Tenant, m.From, m.Kind, m.Instance, m.Counter = from.Tenant, from.ID, kindOf(m.To), wire.NewID(), 1
	if !n.lease.Holds(clock.Now()) { // the table may lack subscriptions
		n.router.Refuse(orNobody(to), m, errNoLease)
		return
	}
	n.router.Publish(orNobody(to), m, how)
}

// nobody is a sender that needs no outcome.
type nobody struct{}

func (nobody) Ended(uint64, wire.Outcome) {}

func orNobody(s route.Sender) route.Sender {
	if s == nil {
		return nobody{}
	}
	return s
}
