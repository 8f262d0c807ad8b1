package mqtt

import (
	"math"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/persist"
)

// This file keeps one invariant: a value that is written to the client is the last one of its topic, or a later one
// is on its way, or the connection reads the topic again and sends what the store has.
//
// A value that is stored after a subscription has reached all nodes comes to the connection, and latest notices
// when two of those change places. An earlier one may never come to this node, and may be a deletion. So every
// value up to the connection's horizon is checked.

// horizon is a position of the store after which the connection gets every value of its subscriptions. Guarded by
// conn.mu.
type horizon struct {
	readAt  uint64 // the highest position of the reads that count
	changes uint32 // counts the times that subscriptions have begun or resumed
	unread  bool   // no read has begun and ended since the last of these
}

// unknownPosition is above all others.
const unknownPosition = math.MaxUint64

func (h *horizon) position() uint64 {
	if h.unread {
		return unknownPosition
	}
	return h.readAt
}

// subscribed records that all nodes know some new subscriptions.
func (h *horizon) subscribed() { h.changes, h.unread = h.changes+1, true }

// recordRead records the position of any read. changes is the count from before that read.
func (h *horizon) recordRead(changes uint32, at uint64) {
	if h.unread && changes == h.changes {
		h.readAt, h.unread = max(h.readAt, at), false
	}
}

// stale is a topic whose last message to the client may not be its value. Guarded by conn.mu.
type stale struct {
	lastValue
	reading bool // the store is being asked for the value
}

// lastValue describes the last message of a topic to the client.
type lastValue struct {
	number    uint64 // see outbound.values; 0: a later message has followed
	at        uint64 // its position, which may be written more than once
	expires   int64
	successor uint64 // a later value that this node has had, or 0
	horizon   uint64 // that of the connection if the message is not above it, or 0
	empty     bool
	inOrder   bool // it came from a queue, and no later message of that queue has come before it
}

// maxStale limits those of a connection.
const maxStale = 4096

func (d *delivery) source() source {
	switch {
	case d.storedID != 0:
		return fromQueue
	case d.c.persistent:
		return besideQueue
	}
	return onlyLive
}

// lastValueLocked describes d, and reports whether a later value may have passed it, or may never come.
func (c *conn) lastValueLocked(d *delivery) (last lastValue, maybeStale bool) {
	m := d.m
	if d.corrects != 0 || isReserved(m.Topic) {
		return last, false
	}
	last = lastValue{number: c.out.values, at: m.At, expires: m.Expires, empty: len(m.Payload) == 0, inOrder: d.storedID != 0 && !d.dup}
	if m.At < c.out.newest {
		last.successor = c.server.latest.successor(c.host.Client().Tenant, m, d.source())
	}
	if horizon := c.out.horizon.position(); m.At <= horizon && !d.scanned && d.share == nil {
		last.horizon = horizon
	}
	return last, last.successor != 0 || last.horizon != 0
}

// wroteValueLocked records a value that is about to be written.
func (c *conn) wroteValueLocked(d *delivery) {
	m, o := d.m, &c.out
	o.values++
	last, maybeStale := c.lastValueLocked(d)
	o.newest = max(o.newest, m.At)
	s := o.stale[m.Topic]
	switch {
	case !maybeStale && s != nil:
		s.number = 0
		c.settleStaleLocked(m.Topic, s)
	case maybeStale && s != nil:
		s.lastValue = last
		c.rereadLocked(strings.Clone(m.Topic), s)
	case maybeStale && len(o.stale) < maxStale:
		if o.stale == nil {
			o.stale = map[string]*stale{}
		}
		topic := strings.Clone(m.Topic)
		o.stale[topic] = &stale{lastValue: last}
		c.rereadLocked(topic, o.stale[topic])
	}
}

// settleStaleLocked forgets a topic that needs nothing more.
func (c *conn) settleStaleLocked(topic string, s *stale) {
	if s.number != 0 || s.reading || c.out.stale[topic] != s {
		return
	}
	if delete(c.out.stale, topic); len(c.out.stale) == 0 {
		c.out.stale = nil
	}
}

// rereadLocked asks the store for the value of a topic, unless another message follows in a moment.
func (c *conn) rereadLocked(topic string, s *stale) {
	if s.reading {
		return
	}
	number, changes := s.number, c.out.horizon.changes
	needed := func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return s.number == number
	}
	s.reading = c.server.Store.Reread(c.host.Client().Tenant, topic, needed, func(value *persist.Value) {
		if c.host.CloseCode() != wire.None {
			return
		}
		c.mu.Lock()
		if value != nil {
			c.out.horizon.recordRead(changes, value.ReadAt)
		}
		d := c.correctionLocked(topic, s, number, value)
		c.mu.Unlock()
		if d != nil {
			c.postCorrection(d)
		}
	})
}

// postCorrection lets the queue of a persistent session go first, which may make d needless.
func (c *conn) postCorrection(d *delivery) {
	if c.persistent {
		c.session.Expect(d.m.At)
	}
	if !c.putBehindQueue(d) {
		d.Post()
	}
}

// correctionLocked returns the delivery of a topic's value after the message with this number, or nil. value is
// nil if it was not read.
func (c *conn) correctionLocked(topic string, s *stale, number uint64, value *persist.Value) *delivery {
	s.reading = false
	if s.number != 0 && (s.number != number || value == nil) {
		c.rereadLocked(topic, s)
		return nil
	}
	var d *delivery
	if s.number != 0 {
		d = c.missingLocked(topic, &s.lastValue, value)
	}
	switch {
	case d == nil:
		s.number = 0
		c.settleStaleLocked(topic, s)
	case s.horizon == unknownPosition: // the value is probably on its way
		s.horizon = value.ReadAt
		c.rereadLocked(topic, s)
		return nil
	}
	return d
}

// missingLocked returns the delivery of a value, or nil if the client has that value or gets it anyway.
func (c *conn) missingLocked(topic string, last *lastValue, value *persist.Value) *delivery {
	d := &delivery{c: c, m: value.Message, corrects: last.number}
	deleted := d.m == nil
	if deleted {
		d.m = &mqttmsg.Message{Topic: topic, Retain: true, At: value.ReadAt}
	}
	if !c.addMatchesLocked(d) {
		return nil
	}
	var needless bool
	switch {
	case deleted:
		needless = last.empty || (&mqttmsg.Message{Expires: last.expires}).Expired(c.server.Clock.Now())
	case d.m.At <= last.at:
		needless = true
	case d.m.At > last.successor:
		needless = d.m.At > last.horizon || last.inOrder && c.comesFromStoreLocked(d.m, d.how) && c.session.Dropped() == 0
	}
	if needless {
		return nil
	}
	d.how.QoS, d.how.Retain = min(d.how.QoS, 1), true // it is no new message
	return d
}

// addMatchesLocked gives d the options of the subscriptions that match, and reports whether there are any.
func (c *conn) addMatchesLocked(d *delivery) (found bool) {
	for _, sub := range c.subs.plain.Matching(d.m.Topic) {
		found = d.how.Add(&sub.Subscription, d.m, c.host.Client().ID) || found
	}
	return found
}

// needlessLocked reports whether d is a correction that another message has overtaken.
func (d *delivery) needlessLocked() bool {
	if d.corrects == 0 {
		return false
	}
	s := d.c.out.stale[d.m.Topic]
	return s == nil || s.number != d.corrects
}
