package mqtt

import (
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/transport"
)

// This file decides how the client gets a message. outbound.go writes it.

func (c *conn) AcceptShared(shared *wire.Shared) (transport.Parcel, wire.Code) {
	f := shared.Frame()
	m := shared.Memo(func(f *wire.Frame) any { return c.server.fromFrame(c.host.Client().Tenant, f) }).(*mqttmsg.Message)
	if m == nil {
		return transport.Parcel{}, wire.NotOwner
	}
	if f.Kind == wire.ToGroup || f.Kind == wire.ToTopic {
		return c.acceptPublish(m, f.Ack, f.At != 0)
	}
	var d *delivery
	if m.Topic == "" || m.Topic == c.host.Client().ID { // not for another device
		d = c.matchDirect(m, wire.MessageID{}, 0)
	}
	return d.ofMany(f.Ack)
}

// ofMany returns the parcel for a message that has other recipients too. d is nil if this client
// is none of them.
func (d *delivery) ofMany(ack wire.AckMode) (transport.Parcel, wire.Code) {
	if d == nil {
		return transport.Parcel{}, wire.NotOwner // the client misses nothing
	}
	parcel := d.parcel(ack)
	if d.how.QoS > 0 {
		parcel.Room = transport.Ample
	}
	return parcel, wire.None
}

func (c *conn) Accept(f *wire.Forward) (transport.Parcel, wire.Code) {
	m := c.server.fromForward(f)
	if m == nil {
		return transport.Parcel{}, wire.BadRequest
	}
	switch f.Kind {
	case wire.ToShare:
		return c.acceptForShare(&delivery{c: c, m: m}, f)
	case wire.ToGroup, wire.ToTopic: // a publish that no other session here gets
		if c.server.latest.outdated(c.host.Client().Tenant, m) || c.server.isRepeat(m) {
			return transport.Parcel{}, wire.NotOwner
		}
		return c.acceptPublish(m, f.Ack, false)
	}
	if d := c.matchDirect(m, wire.MessageID{Instance: f.ReInstance, Counter: f.Re}, f.Fault); d != nil {
		return d.directParcel(f), wire.None
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.out.welcomed { // a persistent session gets its subscriptions in a moment
		return transport.Parcel{}, wire.NotReady
	}
	return transport.Parcel{}, wire.Offline
}

// acceptPublish takes a message to a topic. With kept, it is one of a conversation.
func (c *conn) acceptPublish(m *mqttmsg.Message, ack wire.AckMode, kept bool) (transport.Parcel, wire.Code) {
	d, queued, persistent := c.match(m)
	if d == nil && !queued && !c.mayMatch(m) {
		return transport.Parcel{}, wire.Gone // the client is no recipient
	}
	if queued && !kept {
		c.session.Expect(m.At)
	}
	if d != nil && persistent && ack == wire.AckNone && d.how.QoS == 0 && c.session.Hold(d, d.size()) {
		return transport.Parcel{}, wire.Delivered
	}
	return d.ofMany(ack)
}

// putBehindQueue reports whether d waits for the queue of a persistent session, which then posts it.
func (c *conn) putBehindQueue(d *delivery) bool { return c.persistent && c.session.Hold(d, d.size()) }

// Post implements persist.Live. Without space the message is lost, as one with QoS 0 may be.
func (d *delivery) Post() { d.c.host.Post(d.parcel(wire.AckNone), d.m.From) }

// match returns the one copy of a message that stands for all matching subscriptions. It is nil if there is
// none, or if the message is queued for a persistent session.
func (c *conn) match(m *mqttmsg.Message) (d *delivery, queued, persistent bool) {
	fences := c.node.Fences() // first, so that a new ACL file makes the writer ask again
	if !c.mayMatch(m) {
		return nil, false, false
	}
	var how mqttmsg.Match
	own, found := c.host.Client().ID, false
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, sub := range c.subs.plain.Matching(m.Topic) {
		if sub.leavesToScan(m) {
			continue
		}
		if m.Retain && sub.retainedAt == 0 { // a read may be under way
			sub.needsDeletions = true
		}
		found = how.Add(&sub.Subscription, m, own) || found
	}
	if found && m.Retain && c.scanner != nil {
		c.scanner.recordLiveLocked(m)
	}
	if !found || c.comesFromStoreLocked(m, how) {
		return nil, found, c.persistent
	}
	if !c.node.Admits(m) {
		fences = 0 // the writer asks
	}
	return &delivery{c: c, m: m, how: how, fences: fences, matched: true}, false, c.persistent
}

// comesFromStoreLocked reports whether the store has queued a live message for this session. Taking
// it from there only spares a switch between two sources.
func (c *conn) comesFromStoreLocked(m *mqttmsg.Message, how mqttmsg.Match) bool {
	return c.persistent && m.At != 0 && how.QoS > 0
}

// parcel returns d for a sender that wants this acknowledgement.
func (d *delivery) parcel(ack wire.AckMode) transport.Parcel {
	p := transport.Parcel{Outbound: d, Size: d.size()}
	if ack == wire.AckClient && d.how.QoS > 0 {
		p.Confirm, d.awaited = transport.WhenAcked, true
	}
	return p
}

// directParcel is parcel for a message to this client alone. With QoS 1 and 2, the client's answer is its receipt. A
// publisher's PUBACK does not wait for that: MQTT libraries answer after the handler, so two devices whose handlers
// publish to each other would block.
func (d *delivery) directParcel(f *wire.Forward) transport.Parcel {
	if f.Ack == wire.AckOwner && len(f.Props) == 0 {
		return d.parcel(wire.AckClient)
	}
	return d.parcel(f.Ack)
}

// post queues a delivery that nobody waits for, if the queue has space to spare.
func (d *delivery) post() wire.Code {
	return d.c.host.Post(transport.Parcel{Outbound: d, Size: d.size(), Room: transport.Spare}, d.m.From)
}

// receiver is a connection as its persistent session sees it.
type receiver conn

func (r *receiver) Stored(m *mqttmsg.Message, how mqttmsg.Match, packetID uint16, dup bool) bool {
	c := (*conn)(r)
	if strings.HasPrefix(m.Topic, directPrefix) {
		m = c.asDirect(m, m.Topic, nil, 0)
	}
	if m.Retain {
		c.recordQueued(m)
		c.server.latest.record(c.host.Client().Tenant, m, fromQueue)
	}
	d := &delivery{c: c, m: m, how: how, storedID: packetID, dup: dup}
	return d.post() != wire.Overloaded
}

func (r *receiver) Released(packetID uint16) bool {
	(*conn)(r).release(packetID)
	return true
}

func (r *receiver) Drained() <-chan struct{} { return r.host.Drained() }

func (r *receiver) Lost(why *wire.Error) { r.host.Close(why.Code, why.Text) }
