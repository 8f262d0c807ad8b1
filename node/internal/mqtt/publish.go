package mqtt

import (
	"bytes"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/work"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/routing"
)

// maxAliases limits the topic aliases of each direction.
const maxAliases = 32

// answers has the packet that answers a PUBLISH, by QoS.
var answers = [3]packet.Type{0, packet.PUBACK, packet.PUBREC}

func (c *conn) onPublish() *wire.Error {
	in := c.inbound()
	p := &in.packet
	defer func() { p.Payload, p.Properties = nil, packet.Properties{} }() // they share the read buffer
	if err := packet.DecodePublish(p, c.header, c.body, c.version, packet.FromClient); err != nil {
		return c.violated(err)
	}
	topic, why := c.topicOf(p)
	if why != nil {
		return why
	}
	var tooLarge *wire.Error
	if size := len(p.Payload) + c.reader.skipped; size > c.maxPayload {
		tooLarge = wire.Errorf(wire.TooLarge, "the payload has %d bytes: at most %d", size, c.maxPayload)
	}
	if tooLarge != nil && c.version == packet.V5 { // CONNACK has told the client the limit
		return c.refuse(packet.PacketTooLarge, "%s", tooLarge.Text)
	}
	c.host.Charge(len(c.body) + min(c.reader.skipped, c.maxPayload)) // topic and properties can be as large as a payload
	repeat := false
	if p.QoS == 2 {
		if repeat, why = c.claim(p.PacketID); why != nil {
			return why
		}
	}
	m := mqttmsg.Message{Topic: topic, From: c.host.Client().ID, QoS: p.QoS, Retain: p.Retain, Payload: p.Payload}
	var r *receipt // nil for most messages with QoS 0
	if p.QoS > 0 || p.Retain {
		if r = c.newReceipt(answers[p.QoS], p.PacketID, len(c.body)); r == nil {
			return errEnded
		}
		r.topic = topic
	}
	if repeat {
		r.answer(packet.Success, "")
		return nil
	}
	if tooLarge != nil {
		c.refusePublish(r, topic, tooLarge)
		return nil
	}
	if expiry := p.Properties.MessageExpiry; expiry.Set {
		m.Expires = expiresAt(c.server.Clock.Now(), expiry.Value)
	}
	if to, direct := strings.CutPrefix(topic, directPrefix); direct {
		return c.sendDirect(r, to, &m, &p.Properties)
	}
	m.Properties, m.Restricted = p.Properties.Forwarded(), c.restricts()
	return c.publish(r, &m, requestOf(&p.Properties))
}

// topicOf returns the topic of a PUBLISH, and records its alias.
func (c *conn) topicOf(p *packet.Publish) (string, *wire.Error) {
	if p.TopicAlias == 0 {
		return p.Topic, nil
	}
	if p.TopicAlias > maxAliases {
		return "", c.refuse(packet.TopicAliasInvalid, "the topic alias is %d: at most %d", p.TopicAlias, maxAliases)
	}
	if c.in.aliases == nil {
		c.in.aliases = make([]string, maxAliases)
	}
	topic := &c.in.aliases[p.TopicAlias-1]
	if p.Topic != "" {
		*topic = p.Topic
	}
	if *topic == "" {
		return "", c.refuse(packet.ProtocolError, "the topic alias %d stands for no topic yet", p.TopicAlias)
	}
	return *topic, nil
}

// publish sends a message to a topic. m shares the read buffer. r is nil only if m cannot concern
// the store.
func (c *conn) publish(r *receipt, m *mqttmsg.Message, asked *request) (why *wire.Error) {
	switch {
	case isReserved(m.Topic):
		why = wire.Errorf(wire.Forbidden, "clients cannot publish to %.64q", m.Topic)
	case c.server.Hooked:
		return c.publishAfterHook(r, *m, asked)
	default:
		m.Payload, why = c.node.PermitPublish(m.Topic, m.Payload, m.QoS, c.upcomingID())
	}
	return c.publishUnless(why, r, m, asked)
}

// publishAfterHook lets the read goroutine go on while the back end decides. Each such message has a
// receipt, so that they are limited like all others that are open.
func (c *conn) publishAfterHook(r *receipt, m mqttmsg.Message, asked *request) *wire.Error {
	if r == nil {
		if r = c.newReceipt(0, 0, len(c.body)); r == nil {
			return errEnded
		}
		r.topic = m.Topic
	}
	m.Counter, m.Payload = c.nextID(), bytes.Clone(m.Payload)
	c.in.addDeciding(1)
	c.node.PermitLater(new(m), func(payload []byte, why *wire.Error) {
		defer c.in.addDeciding(-1)
		m.Payload = payload
		if ended := c.publishUnless(why, r, &m, asked); ended != nil {
			r.abort(ended)
		}
	})
	return nil
}

// publishUnless sends a message, or refuses it with why.
func (c *conn) publishUnless(why *wire.Error, r *receipt, m *mqttmsg.Message, asked *request) *wire.Error {
	switch {
	case c.in.halted(r):
		r.drop()
	case why != nil:
		c.refusePublish(r, m.Topic, why)
	case r != nil && c.concernsStore(*m):
		c.publishThroughStore(r, *m, asked)
	case !c.awaitTurn():
		return errEnded
	case c.in.halted(r):
		r.drop()
	default:
		f := &c.in.forward
		c.in.props = appendProps(c.in.props[:0], m)
		c.address(f, m, c.in.props, asked)
		c.node.Publish(c.senderFor(r, m), f)
		*f = wire.Forward{}
	}
	return nil
}

// drop gives up a message after one that has failed. r may be nil.
func (r *receipt) drop() {
	if r != nil {
		r.answer(packet.UnspecifiedError, "") // a session that is closing writes nothing more
	}
}

// senderFor returns who gets the outcome of a live message. One with QoS 0 has none, so its receipt
// is done.
func (c *conn) senderFor(r *receipt, m *mqttmsg.Message) routing.Sender {
	if m.QoS > 0 {
		return r
	}
	if r != nil {
		r.answer(packet.Success, "")
	}
	return (*unanswered)(c)
}

// concernsStore takes a copy, so that other messages stay on the stack.
func (c *conn) concernsStore(m mqttmsg.Message) bool { return c.server.Store.Concerns(&m) }

// address fills in the message for the router.
func (c *conn) address(f *wire.Forward, m *mqttmsg.Message, props []byte, asked *request) {
	*f = wire.Forward{To: m.Topic, Counter: m.Counter, Ack: wire.AckMode(m.QoS), Props: props, Payload: m.Payload}
	if f.Counter == 0 { // no hook has seen an id
		f.Counter = c.nextID()
	}
	if asked != nil {
		c.remember(c.node.IDOfPublish(f.Counter), asked)
	}
}

// publication is a message on its way through the store and then to the connected subscribers.
type publication struct {
	*receipt
	message *mqttmsg.Message
	asked   *request
	leave   func() // see admit
	at      uint64 // the position in the store
	matched bool   // a persistent session gets the message, or the webhook is to
	dropped bool   // the queue of one had no space

	shared     bool          // some share has members outside the store
	liveShares []string      // that this node serves instead of the store
	pins       []filter.Pin  // of liveShares, if the publisher's session may repeat the message
	unshared   *wire.Forward // a repeat, until the shares are offered it
}

// publishThroughStore stores a message for persistent sessions, or as the retained one. It is
// published live afterwards, so that nobody gets a message that the store then refuses.
func (c *conn) publishThroughStore(r *receipt, m mqttmsg.Message, asked *request) {
	if why := c.node.MayPublish(m.Topic); why != nil {
		r.fail(why)
		return
	}
	leave := c.admit(m.Size())
	if leave == nil {
		r.abort(errEnded)
		return
	}
	m.Payload = bytes.Clone(m.Payload)
	p := &publication{receipt: r, message: &m, asked: asked, leave: leave}
	q := c.publicationOf(r, &m)
	q.Served, q.Mixed = c.node.LiveShares(m.Topic)
	if m.QoS == 2 && c.persistent {
		q.Pins = c.node.Pin(q.Served)
	}
	p.liveShares, p.pins = q.Served, q.Pins
	p.shared = len(q.Served)+len(q.Mixed) > 0
	c.in.addStoring(1)
	c.server.Store.Publish(&c.in.publisher, q, p.stored)
}

// publicationOf returns the request to store m. By the packet id, a persistent session recognises a
// message with QoS 2 that is repeated after a reconnect.
func (c *conn) publicationOf(r *receipt, m *mqttmsg.Message) persist.Publication {
	return persist.Publication{
		Tenant: c.host.Client().Tenant, Message: m, Session: c.session, PacketID: r.id,
		Epoch: c.host.Epoch(), Halts: c.version == packet.V311 && m.QoS > 0,
	}
}

func (in *inbound) addStoring(n int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.storing += n
	if in.storing == 0 {
		work.Wake(in.passed)
	}
	in.wake()
}

func (in *inbound) addDeciding(n int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.deciding += n
	in.wake()
}

// stored publishes the message live.
func (p *publication) stored(result persist.Published, why *wire.Error) {
	c := p.c
	defer c.in.addStoring(-1)
	defer p.leave()
	if why != nil {
		if !persist.IsRefusal(why) {
			p.republish()
		}
		p.storeFailed(why)
		return
	}
	if c.in.halted(p.receipt) {
		p.republish()
		p.drop()
		return
	}
	p.at, p.matched, p.dropped = result.At, result.Matched || result.ForWebhook, result.Dropped
	p.liveShares = slices.Concat(p.liveShares, result.Vacant)
	m := *p.message
	m.At = result.At
	var f wire.Forward
	c.address(&f, &m, Props(&m), p.asked)
	switch {
	case m.QoS == 0:
		c.node.PublishStored((*unansweredValue)(p), &f, p.liveShares, nil)
		p.answer(packet.Success, "")
	case result.Repeat: // nodes drop it if they have had it. Shares need the pins of the first attempt
		if p.shared {
			p.unshared = new(f)
		}
		c.node.PublishStored(p, &f, nil, nil)
	case len(p.pins) > 0:
		c.node.PublishStored(p, &f, p.liveShares, &routing.Pinned{At: p.at, Pins: p.pins})
	default:
		c.node.PublishStored(p, &f, p.liveShares, nil)
	}
}

// republish has the store publish a retained message that it may have, since this connection will not.
func (p *publication) republish() {
	if c := p.c; p.message.Retain {
		c.server.Store.Republish(c.host.Client(), c.host.Epoch(), p.message.Topic)
	}
}

// unansweredValue is a publication with QoS 0 as the router's sender.
type unansweredValue publication

func (u *unansweredValue) Ended(_ uint64, o wire.Outcome) {
	if o.Code != wire.Delivered && o.Code != wire.Offline {
		(*publication)(u).republish()
	}
	u.c.reportOutcome(u.topic, o)
}

// repeatToShares offers a repeat to the shares that the first attempt was to serve live.
func (p *publication) repeatToShares() {
	f := p.unshared
	p.unshared = nil
	p.c.session.Pins(p.id, func(pins []filter.Pin, why *wire.Error) {
		if why != nil {
			p.abort(why)
			return
		}
		p.c.node.PublishStored(p, f, nil, &routing.Pinned{At: p.at, Pins: pins, Repeat: true})
	})
}

// storeFailed is fail for an error of the store. After one in doubt the store takes no more messages
// of this connection, so it must end whatever the QoS.
func (r *receipt) storeFailed(why *wire.Error) {
	if persist.IsRefusal(why) {
		r.fail(why)
		return
	}
	r.haltOthers()
	r.c.host.Close(why.Code, "a message could not be stored: "+why.Text)
	r.abort(why)
}

// Ended takes the outcome of the live part.
func (p *publication) Ended(_ uint64, o wire.Outcome) {
	switch {
	case o.Code != wire.Delivered && o.Code != wire.Offline: // the store may have it, so this is no refusal
		p.republish()
		p.abort(&wire.Error{Code: o.Code, Text: o.Text})
	case p.unshared != nil:
		p.repeatToShares()
	case len(o.Missed.IDs) > 0:
		p.storeFor(o.Missed.IDs, o.Code == wire.Delivered)
	default:
		p.conclude(o.Code == wire.Delivered)
	}
}

const textDropped = "the queue of a persistent session is full, so that session misses the message"

// conclude answers once the store and all nodes have. A full queue refuses a message only if nobody
// else has it. MQTT 3.1.1 cannot be told: its client would repeat the message until there is space.
func (p *publication) conclude(delivered bool) {
	reached := delivered || p.matched
	switch {
	case p.dropped && !reached && !p.message.Retain && p.c.version == packet.V5:
		p.fail(&wire.Error{Code: wire.Full, Text: textDropped})
	case p.dropped:
		p.answer(packet.Success, textDropped)
	case reached:
		p.answer(packet.Success, "")
	default:
		p.answer(packet.NoMatchingSubscribers, "")
	}
}

// storeFor leaves the message to the persistent members of shares whose other members have just gone.
func (p *publication) storeFor(shares []string, delivered bool) {
	q := persist.Publication{Tenant: p.c.host.Client().Tenant, Message: p.message, Only: shares}
	p.c.server.Store.Publish(new(persist.Publisher), q, func(result persist.Published, why *wire.Error) {
		if why != nil {
			p.abort(why)
			return
		}
		p.matched, p.dropped = p.matched || result.Matched, p.dropped || result.Dropped
		p.conclude(delivered)
	})
}
