package mqtt

import (
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/telemetry/refusal"
)

// This file asks the policy about messages that have waited: when they come from the session's queue,
// and again when their packets are encoded.

// Withholds reports whether this login must not get a message of the queue. An earlier one may have
// subscribed with another token, or with the consent of the join hook.
func (r *receiver) Withholds(m *mqttmsg.Message) bool {
	c := (*conn)(r)
	if strings.HasPrefix(m.Topic, directPrefix) {
		refused := m.Uninvited && !c.node.MayGetUninvited(m.From)
		if refused {
			c.report(refusal.Delivery, m.Topic, wire.Errorf(wire.Forbidden, "from %s: %s", m.From, access.TextUninvited))
		}
		return refused
	}
	if !c.mayMatch(m) {
		return true
	}
	why := c.node.MayDequeue(m.Topic, func() bool { return c.subscribesTo(m.Topic) })
	if why != nil {
		c.report(refusal.Delivery, m.Topic, why)
	}
	return why != nil
}

func (c *conn) subscribesTo(topic string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for range c.subs.plain.Matching(topic) {
		return true
	}
	for _, sub := range c.subs.shared {
		if filter.Match(sub.Filter, topic) {
			return true
		}
	}
	return slices.ContainsFunc(c.subs.storing, func(f string) bool { return filter.Match(f, topic) })
}

func (c *conn) setStoring(filters []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.subs.storing = filters
}

// clearance is what the policy has said about a delivery. The zero value has not asked. Guarded by conn.mu.
type clearance struct {
	fences  uint32 // the client may have it while Node.Fences returns this
	direct  bool   // the message is for this client, whatever its topic
	matched bool   // a subscription that is not shared has brought it live
	asking  bool
	refused bool // or it has gone to another member of its share
}

// mayLeaveLocked returns wire.None if d may be written now, and wire.Overloaded if the store must be asked
// first. Any other code drops it.
func (d *delivery) mayLeaveLocked() wire.Code {
	node := d.c.node
	switch {
	case d.refused && d.matched:
		return wire.Forbidden // the client is no recipient
	case d.refused:
		return wire.NotOwner // the client misses nothing
	case d.asking:
		return wire.Overloaded
	case d.direct, d.fences == node.Fences(), node.MayDeliver(d.m):
		return wire.None
	}
	d.asking = true
	node.Recheck(d.m, d.rechecked)
	return wire.Overloaded
}

// rechecked lets the writer go on. Without an answer of the store, it asks again.
func (d *delivery) rechecked(fences uint32, why *wire.Error) {
	c := d.c
	c.mu.Lock()
	topic := d.m.Topic // appendVoidLocked replaces d.m
	refuses := why != nil && why.Code == wire.Forbidden && !d.refused && !d.void
	d.asking, d.refused = false, d.refused || refuses
	switch {
	case why == nil:
		d.fences = fences
	case refuses && d.dup && d.how.QoS == 2: // see appendVoidLocked
		d.void = true
	case refuses && d.storedID != 0: // before the writer can see the refusal
		c.session.Decline(d.storedID, d.m.Topic)
	}
	c.mu.Unlock()
	if refuses {
		c.report(refusal.Delivery, topic, why)
	}
	if refuses && d.share != nil {
		c.handOver([]*delivery{d})
	}
	c.host.Resume()
}
