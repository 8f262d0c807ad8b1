package mqtt

import (
	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/telemetry/refusal"
)

// report tells operators of a refusal. target is a topic or a filter.
func (c *conn) report(what refusal.What, target string, why *wire.Error) {
	if refusal.Is(why.Code) && why != errEnded {
		c.node.Refused(what, target, why)
	}
}

// refusePublish refuses a message. r is nil if the message has QoS 0 and needs no receipt.
func (c *conn) refusePublish(r *receipt, topic string, why *wire.Error) {
	if r != nil {
		r.fail(why)
	} else {
		c.report(refusal.Message, topic, why)
	}
}

// isDeliberate reports whether a rule refuses the message itself. Other refusals may end with a new login, at
// another node or after an upgrade, such as wire.Refused from a node without a store.
func (c *conn) isDeliberate(why *wire.Error) bool {
	switch why.Code {
	case wire.Forbidden:
		return c.account == nil || !c.account.Revoked() // the client may return with its new password
	case wire.GroupClosed, wire.TooLarge, wire.BadRequest:
		return true
	}
	return false
}

// reportOutcome takes the outcome of a message with QoS 0, whose refusal only operators hear of.
func (c *conn) reportOutcome(topic string, o wire.Outcome) {
	if refusal.Is(o.Code) {
		c.report(refusal.Message, topic, &wire.Error{Code: o.Code, Text: o.Text})
	}
}

// unanswered is the routing.Sender of inbound.forward with QoS 0. The router ends such a message during the
// call that publishes it, or never.
type unanswered conn

func (u *unanswered) Ended(_ uint64, o wire.Outcome) { (*conn)(u).reportOutcome(u.in.forward.To, o) }

// recipients has the topics of the last direct messages with QoS 0, whose refusals come later and name only
// an id. A nil one has none.
type recipients [32]struct {
	id    uint64
	topic string
}

func (r *recipients) topicOf(id uint64) string {
	if r == nil || r[id%uint64(len(r))].id != id {
		return ""
	}
	return r[id%uint64(len(r))].topic
}

func (c *conn) recordRecipient(id uint64, topic string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recipients == nil {
		c.recipients = new(recipients)
	}
	last := &c.recipients[id%uint64(len(c.recipients))]
	last.id, last.topic = id, topic
}

// HidesRefusal tells a trace that the client does not learn of a refusal: MQTT 3.1.1 has no code for one,
// and QoS 0 no answer.
func (c *conn) HidesRefusal(ack wire.AckMode) bool {
	return c.version != packet.V5 || ack == wire.AckNone
}

func (r *receipt) HidesRefusal(ack wire.AckMode) bool { return r.c.HidesRefusal(ack) }
func (u *unanswered) HidesRefusal(wire.AckMode) bool  { return true }

// leavesWill reports whether the connection ends with a will that its client may still publish.
func (c *conn) leavesWill() bool {
	if c.said == nil || c.said.will == nil || c.noWill {
		return false
	}
	why := c.node.Excluded(c.said.will.Topic)
	if why != nil {
		c.report(refusal.Will, c.said.will.Topic, why)
	}
	return why == nil
}
