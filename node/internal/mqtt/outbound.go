package mqtt

import (
	"cmp"
	"fmt"
	"strings"
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/transport"
)

// firstLiveID is the lowest packet id that a persistent session gives to a live message. Lower ones
// belong to the store, because they must be the same after a reconnect.
const firstLiveID = persist.MaxPacketID + 1

// maxAliased is the length of the longest topic that gets an alias.
const maxAliased = 512

// outbound is the state of the messages to a client. Guarded by conn.mu.
type outbound struct {
	flights  map[uint16]flight // by packet id
	aliases  map[string]uint16
	stale    map[string]*stale // by topic
	newest   uint64            // the highest position of a retained message that was written
	values   uint64            // how many retained messages were written
	horizon  horizon
	window   window
	owed     int // bytes of the flights' owed
	lastID   uint16
	maxAlias uint16

	welcomed bool // CONNACK is queued
	paused   bool // CONNACK or SUBACK must be written before the next message
	stalled  bool // an outbound message waits for Host.Resume
}

// flight is a message with QoS 1 or 2 that the client has not finished with.
type flight struct {
	awaits packet.Type    // 0: the store is noting its PUBREC
	sender wire.MessageID // not zero: a sender waits for the acknowledgement
	owed   *delivery      // for another member of its share if the connection ends; may be nil
}

// delivery is a message for one client. It implements transport.Outbound.
type delivery struct {
	c        *conn
	m        *mqttmsg.Message
	how      mqttmsg.Match
	share    *subscription // set if another member may get the message instead
	corrects uint64        // not 0: the number of an outdated message of the topic, see correct.go
	storedID uint16        // the packet id of a message from the store
	scanned  bool          // it comes from a scan, and not live
	dup      bool          // the client may have it from an earlier connection
	awaited  bool          // a sender waits for the acknowledgement
	void     bool          // a later retained message has replaced it, or it was removed; guarded by conn.mu
	clearance

	edited  atomic.Pointer[mqttmsg.Message] // replaces m, whose size still counts in the queues
	written *mqttmsg.Message                // which of the two Append has taken; owned by the writer
}

// publishOverhead bounds the bytes of a PUBLISH beside topic, payload and forwarded properties.
const publishOverhead = 24

func (d *delivery) size() int {
	return publishOverhead + len(d.m.Topic) + len(d.m.Properties) + len(d.m.Payload) + 5*len(d.how.IDs)
}

func (d *delivery) Append(dst []byte) ([]byte, wire.Code) {
	c := d.c
	c.mu.Lock()
	out, code := d.appendLocked(dst)
	c.mu.Unlock()
	switch {
	case d.storedID == 0 || code == wire.Overloaded:
	case code != wire.None:
		c.session.Acked(d.storedID) // or it would come again
	case !c.session.Writing(d.storedID):
		return dst, wire.Gone
	}
	return out, code
}

func (d *delivery) appendLocked(dst []byte) ([]byte, wire.Code) {
	c, m, out := d.c, d.current(), &d.c.out
	if out.paused || d.how.QoS > 0 && out.window.full(len(out.flights)) {
		out.stalled = true
		c.watchWindowLocked()
		return dst, wire.Overloaded
	}
	if d.void || d.needlessLocked() {
		return d.appendVoidLocked(dst)
	}
	if code := d.mayLeaveLocked(); code != wire.None {
		return dst, code
	}
	p := packet.Publish{
		Topic: m.Topic, Payload: m.Payload, QoS: d.how.QoS, Retain: d.how.Retain, Dup: d.dup, PacketID: d.storedID,
		Forwarded: m.Properties, SubscriptionIDs: d.how.IDs,
	}
	if m.Expires != 0 {
		now := c.server.Clock.Now()
		if m.Expired(now) && !d.dup {
			return dst, wire.Timeout
		}
		p.Properties.MessageExpiry = packet.Some(secondsLeft(now, m.Expires))
	}
	if p.QoS > 0 && p.PacketID == 0 {
		p.PacketID = c.freeIDLocked()
	}
	if !m.Safe {
		p.MakeSafe()
	}
	out.alias(&p)
	buf := p.AppendHead(dst, c.version)
	if p.TopicAlias != 0 && p.Topic != "" && !c.fits(len(buf)-len(dst)+len(m.Payload)) {
		p.TopicAlias = 0
		buf = p.AppendHead(dst, c.version)
	}
	if !c.fits(len(buf) - len(dst) + len(m.Payload)) {
		return dst, wire.TooLarge
	}
	c.sentLocked(&p, d)
	c.meter.Out.Count(len(buf)-len(dst)+len(m.Payload), true)
	if isValue(m) {
		c.wroteValueLocked(d)
	}
	d.written = m
	return append(buf, m.Payload[len(d.Tail()):]...), wire.None
}

var _ transport.Addressed = (*delivery)(nil)

// Target implements transport.Addressed.
func (d *delivery) Target() string { return d.m.Topic }

func (d *delivery) Tail() []byte {
	if m := cmp.Or(d.written, d.m); len(m.Payload) > transport.LargestCopy {
		return m.Payload
	}
	return nil
}

// freeIDLocked returns a packet id that no flight has.
func (c *conn) freeIDLocked() uint16 {
	out, first := &c.out, uint16(1)
	if c.persistent {
		first = firstLiveID
	}
	for {
		out.lastID = max(out.lastID+1, first)
		if _, used := out.flights[out.lastID]; !used {
			return out.lastID
		}
	}
}

// alias replaces the topic of p by its alias, or proposes one. The first topics keep theirs.
func (o *outbound) alias(p *packet.Publish) {
	if o.maxAlias == 0 || len(p.Topic) > maxAliased {
		return
	}
	if alias, known := o.aliases[p.Topic]; known {
		p.Topic, p.TopicAlias = "", alias
	} else if len(o.aliases) < int(o.maxAlias) {
		p.TopicAlias = uint16(len(o.aliases) + 1)
	}
}

// sentLocked records a packet that is about to be written.
func (c *conn) sentLocked(p *packet.Publish, d *delivery) {
	o := &c.out
	if p.TopicAlias != 0 && p.Topic != "" {
		if o.aliases == nil {
			o.aliases = map[string]uint16{}
		}
		o.aliases[strings.Clone(p.Topic)] = p.TopicAlias
	}
	if p.QoS == 0 {
		return
	}
	f := flight{awaits: answers[p.QoS], owed: c.oweLocked(d)}
	if d.awaited {
		f.sender = wire.MessageID{Instance: d.m.Sender, Counter: d.m.Counter}
	}
	o.put(p.PacketID, f)
	o.window.sent(p.PacketID, len(o.flights))
}

func (o *outbound) put(id uint16, f flight) {
	if o.flights == nil {
		o.flights = map[uint16]flight{}
	}
	o.flights[id] = f
}

// isStored reports whether a packet id belongs to the store.
func (c *conn) isStored(id uint16) bool { return c.persistent && id < firstLiveID }

// checkAnswer ends the connection if a packet is no answer to a flight, which would then stay open
// permanently. A packet without a flight is ignored: it may answer a message of an earlier connection,
// which the store is about to send again. For the same reason a live id of a persistent session is.
func (c *conn) checkAnswer(id uint16, f flight, by packet.Type) {
	repeated := f.awaits == packet.PUBCOMP && by == packet.PUBREC
	if f.awaits == 0 || repeated || c.persistent && !c.isStored(id) {
		return
	}
	c.host.Close(wire.ProtocolError, fmt.Sprintf("packet %d is answered with %s: want %s", id, by, f.awaits))
}

// endFlight ends a flight that awaits this packet.
func (c *conn) endFlight(id uint16, by packet.Type) {
	c.mu.Lock()
	f, known := c.out.flights[id]
	if !known || f.awaits != by {
		c.mu.Unlock()
		c.checkAnswer(id, f, by)
		return
	}
	delete(c.out.flights, id)
	c.out.window.ended(id)
	c.settleLocked(f.owed)
	stalled := c.out.stalled
	c.out.stalled = false
	c.mu.Unlock()
	if c.isStored(id) {
		c.session.Acked(id)
	}
	if f.sender.Instance != 0 {
		c.host.Acked(f.sender)
	}
	if stalled {
		c.host.Resume()
	}
}

// onReceived answers PUBREC.
func (c *conn) onReceived(id uint16, reason packet.Reason) {
	if reason.Failed() {
		c.endFlight(id, packet.PUBREC)
		return
	}
	c.mu.Lock()
	f, known := c.out.flights[id]
	if known && f.awaits == packet.PUBREC {
		c.out.put(id, flight{})
		c.out.window.received()
	}
	c.mu.Unlock()
	switch {
	case f.awaits == packet.PUBREC && c.isStored(id):
		c.releaseStored(id)
	case f.awaits == packet.PUBREC, f.awaits == packet.PUBCOMP:
		c.release(id)
	case !known && !c.isStored(id):
		c.replyAck(packet.PUBREL, id, packet.PacketIDNotFound, "")
	default:
		c.checkAnswer(id, f, packet.PUBREC)
	}
}

// releaseStored sends PUBREL once the store will not send the message again.
func (c *conn) releaseStored(id uint16) {
	noted := func(why *wire.Error) {
		if why != nil {
			c.host.Close(why.Code, why.Text)
			return
		}
		c.release(id)
	}
	if !c.session.Received(id, noted) {
		c.release(id)
	}
}

// release sends PUBREL.
func (c *conn) release(id uint16) {
	c.mu.Lock()
	c.out.put(id, flight{awaits: packet.PUBCOMP})
	c.mu.Unlock()
	c.replyAck(packet.PUBREL, id, packet.Success, "")
}

// trimFlights frees the memory that a burst has left behind.
func (c *conn) trimFlights() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.out.flights) == 0 {
		c.out.flights = nil
	}
}

// pause holds messages back until unpause.
func (c *conn) pause() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out.paused = true
}

func (c *conn) unpause() {
	c.mu.Lock()
	c.out.paused, c.out.stalled = false, false
	c.mu.Unlock()
	c.host.Resume()
}
