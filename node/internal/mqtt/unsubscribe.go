package mqtt

import (
	"context"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/packet"
)

// answerUnsubscribes carries out UNSUBSCRIBE packets, and answers them in their order.
func (c *conn) answerUnsubscribes(run []change) *wire.Error {
	var ended []mqttmsg.Subscription
	answers := make([]packet.Unsuback, len(run))
	for n, next := range run {
		p := next.unsubscribe
		answers[n] = packet.Unsuback{PacketID: p.PacketID, Reasons: make([]packet.Reason, len(p.Filters))}
		for i, text := range p.Filters {
			if sub := c.unsubscribe(text); sub != nil {
				ended = append(ended, sub.Subscription)
			} else {
				answers[n].Reasons[i] = packet.NoSubscriptionExisted
			}
		}
	}
	if why := c.forget(ended); why != nil {
		return why
	}
	for n := range answers {
		c.reply(&answers[n])
	}
	return nil
}

// unsubscribe ends a subscription at this node, and returns it or nil. The caller must forget it too.
func (c *conn) unsubscribe(text string) *subscription {
	c.mu.Lock()
	sub := c.subs.remove(text)
	endsConsent := sub != nil && c.node.ScreensJoins() && !c.subs.hasFilter(sub.Filter)
	c.mu.Unlock()
	if sub == nil {
		return nil
	}
	c.meter.Subscribed(-1)
	if id, ok := strings.CutPrefix(text, presencePrefix); ok {
		c.unwatch(id)
	} else if !isReserved(sub.Filter) {
		c.postponed.forget(text)
		c.node.Unsubscribe(text)
		if endsConsent {
			c.node.Unsubscribed(sub.Filter)
		}
	}
	return sub
}

// forget takes subscriptions out of the persistent session, if there is one.
func (c *conn) forget(subs []mqttmsg.Subscription) *wire.Error {
	if !c.persistent {
		return nil
	}
	return c.session.UnsubscribeAll(fencedContext{context.Background(), c.host.Fenced()}, subs)
}
