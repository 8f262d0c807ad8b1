package handler

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/gateway"
	"imroute/node/internal/mqtt"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/routing"
	"imroute/node/internal/store"
)

// A publish is a message to a topic. The caller sets To, Payload, Props, a rising Counter, and Ack:
// none for no outcome, owner for at least once, client for exactly once. The message is valid only
// during the call. See routing.Router.Publish for the outcome, which to gets unless it is nil.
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

// mayPublish returns why a session may not publish to a topic now, or nil. The message has passed
// the token and the hook. mayPublish may wait for the lease and for the store.
func (c *Clients) mayPublish(s *gateway.Session, topic string) *wire.Error {
	return c.mayPublishTo(s, topic, false)
}

// mayPublishTo is mayPublish. With onlyDevices, it does not matter whether the topic is a room.
func (c *Clients) mayPublishTo(s *gateway.Session, topic string, onlyDevices bool) (why *wire.Error) {
	a := stateOf(s)
	now := clock.Now()
	if !c.owns(a, now) {
		if c.awaitLease(s, a, DefaultTimeout) <= 0 {
			return ErrNoLease
		}
		now = clock.Now()
	}
	if why := c.Policy.MayUseTopic(s, accountOf(s), topic); why != nil {
		return why
	}
	check := groupCheck{s: s, a: a, group: topic}
	if !onlyDevices {
		why = c.Policy.MayDevicePublish(c.ctx, s, accountOf(s), topic, check.willWait)
	}
	if why == nil {
		why = c.Policy.MayPublish(c.ctx, s, topic, check.joined)
	}
	if why == nil && check.waited {
		return c.afterWait(&check, now+DefaultTimeout)
	}
	return why
}

// publish sends a message that does not pass the store. It waits like mayPublish, and for room.
func (c *Clients) publish(s *gateway.Session, to routing.Sender, m *wire.Forward) {
	c.sign(s, m)
	mayBeLost := m.Ack == wire.AckNone && len(m.Props) > 0
	onlyDevices := mayBeLost && c.Policy.RoomsAreUnknown(s, accountOf(s), m.To)
	why := c.mayPublishTo(s, m.To, onlyDevices)
	if why == access.ErrRoomsUnknown && mayBeLost {
		c.Policy.Guard.WatchForStore(groupOf(s, m.To))
		onlyDevices, why = true, c.mayPublishTo(s, m.To, true)
	}
	if why != nil {
		c.Router.Refuse(orNobody(to), m, why)
		return
	}
	c.Queues.QueueLiveForWebhook(m)
	if onlyDevices {
		mqttmsg.ConfineToDevices(m.Props)
	}
	a := stateOf(s)
	mayWait := func() bool { return c.owns(a, clock.Now()) }
	c.Router.Publish(orNobody(to), m, routing.Publishing{MayWait: mayWait})
}

// liveShares returns the rows of the shares that the store must leave to publishStored, and of those
// that it leaves only if it has no member.
func (c *Clients) liveShares(tenant, topic string) (live, mixed []string) {
	return c.Router.LiveShares(tenant, kindOf(topic), topic, persist.MaxMixed)
}

// publishStored sends a message that has passed mayPublish and then the store. Of the shares, only
// those in served get it. A pinned repeat goes to its pinned shares, and to nobody else. publishStored
// does not block.
func (c *Clients) publishStored(s *gateway.Session, to routing.Sender, m *wire.Forward, served []string, pinned *routing.Pinned) {
	c.sign(s, m)
	a := stateOf(s)
	if !c.owns(a, clock.Now()) {
		c.Router.Refuse(orNobody(to), m, ErrNoLease)
		return
	}
	how := afterStore(byte(m.Ack), served)
	if pinned != nil && pinned.Repeat {
		how = routing.Publishing{Stored: true, SharesOnly: true}
	}
	how.Pinned = pinned
	if pinned != nil && !pinned.Repeat { // a repeat needs a new connection, which must fence this one first
		pinned.Alone = func() bool { return s.CloseCode() == wire.None && c.owns(a, clock.Now()) }
	}
	c.Router.Publish(orNobody(to), m, how)
}

// afterStore is for a message that has passed the store, which has left the shares in served to this node.
// With QoS 0 the store only retains it, so every member of every share can get it live.
func afterStore(qos byte, served []string) routing.Publishing {
	if qos == 0 {
		return routing.Publishing{}
	}
	serves := func(share string) bool { return slices.Contains(served, share) }
	return routing.Publishing{Stored: true, Serves: serves, Expected: served}
}

// sign names the sender of a publish.
func (c *Clients) sign(s *gateway.Session, m *wire.Forward) {
	m.Tenant, m.From, m.Kind = s.Client().Tenant, s.Client().ID, kindOf(m.To)
	m.Instance = stateOf(s).publisher()
}

// publisher returns the instance in the session's publishes. They take another lane than direct
// messages, so they have one of their own.
func (a *state) publisher() uint64 { return max(^a.sender, 1) }

// publishAs sends a message in the name of a client that need not be connected. It does not block.
func (c *Clients) publishAs(from wire.ClientID, to routing.Sender, m *wire.Forward, how routing.Publishing) {
	m.Tenant, m.From, m.Kind, m.Instance, m.Counter = from.Tenant, from.ID, kindOf(m.To), wire.NewID(), 1
	if !c.Lease.Holds(clock.Now()) { // the table may lack subscriptions
		c.Router.Refuse(orNobody(to), m, ErrNoLease)
		return
	}
	c.Router.Publish(orNobody(to), m, how)
}

// nobody is a sender that needs no outcome.
type nobody struct{}

func (nobody) Ended(uint64, wire.Outcome) {}

func orNobody(s routing.Sender) routing.Sender {
	if s == nil {
		return nobody{}
	}
	return s
}

// KeptToShares gives a stored message of a group to the shares that the store does not serve.
func (c *Clients) KeptToShares(op *store.Op) {
	shares, _ := c.Router.LiveShares(op.Tenant, wire.ToGroup, op.To.Name, 0)
	if len(shares) == 0 {
		return
	}
	c.Queues.SharesLeft(op.Tenant, op.To.Name, shares, len(op.Payload), func(left []string) {
		props := mqtt.Props(&mqttmsg.Message{QoS: 1, Restricted: c.Policy.PrivateByDefault()})
		f := &wire.Forward{To: op.To.Name, Ack: wire.AckOwner, Props: props, Payload: op.Payload}
		only := routing.Publishing{SharesOnly: true, Serves: func(row string) bool { return slices.Contains(left, row) }}
		c.publishAs(wire.ClientID{Tenant: op.Tenant, ID: op.From}, nil, f, only)
	})
}

// StoreSkipped implements coordinator.Clients.
func (c *Clients) StoreSkipped() {
	if l := c.Present.Load(); l != nil {
		l.Replay.StoreSkipped()
	}
}
