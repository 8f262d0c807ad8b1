package mqtt

import (
	"hash/maphash"
	"strings"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/message"
	"imroute/node/recent"
)

// Retained messages of one topic come from several nodes, so one may arrive after its successor in the store.
// It has been acknowledged, or will be, so the client gets it. Then it gets the retained message again.

// latest has the newest retained message that this node has had of each topic, without its content.
type latest struct {
	seed maphash.Seed

	mu      sync.Mutex
	highest uint64                     // the position of the newest live one
	topics  recent.Map[uint64, newest] // by the hash of tenant and topic
}

type newest struct {
	live         position
	queued, read position // what a persistent session got from its queue, or for a new subscription
	from         uint64   // the hash of the client that has published live
	sender       uint64   // its message.Message.Sender, or 0 once that connection has sent an older value after it
}

// position is that of a retained message.
type position struct {
	at    uint64
	empty bool // it has deleted the topic's value
}

// latestTopics is how many topics a node remembers at least.
const latestTopics = 1 << 16

func newLatest() *latest {
	return &latest{seed: maphash.MakeSeed(), topics: recent.Map[uint64, newest]{Limit: latestTopics}}
}

func (l *latest) key(tenant, topic string) uint64 {
	return maphash.Comparable(l.seed, [2]string{tenant, topic})
}

// isValue reports whether the store has made a message the value of its topic.
func isValue(m *message.Message) bool { return m.Retain && m.At != 0 }

// outdated notes a message that comes live. It reports whether the same client has replaced it already, with a
// later connection or its will. The client has no acknowledgement then, and has given it up or repeated it.
// A repeat with QoS 2 keeps its position, so such a message is never outdated. What the store publishes again
// is outdated by any later value. It outdates nothing, because its connection may be well.
func (l *latest) outdated(tenant string, m *message.Message) bool {
	if !isValue(m) {
		return false
	}
	key, from := l.key(tenant, m.Topic), maphash.String(l.seed, m.From)
	again := m.Counter&message.Again != 0
	l.mu.Lock()
	defer l.mu.Unlock()
	n, _ := l.topics.Get(key)
	if m.At < n.live.at && m.Sender == n.sender { // such as a repeat with QoS 2, after one with QoS 1 that was stored again
		n.sender = 0
		l.topics.Put(key, n)
	}
	if m.At <= n.live.at {
		return again || from == n.from && m.QoS < 2
	}
	if again {
		from = 0
	}
	n.live, n.from, n.sender = position{m.At, len(m.Payload) == 0}, from, m.Sender
	l.topics.Put(key, n)
	l.highest = max(l.highest, m.At)
	return false
}

// highestLive returns the highest position of a value that has come live.
func (l *latest) highestLive() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.highest
}

// source says how a value comes to a client.
type source uint8

const (
	onlyLive source = iota // the client has no queue
	fromQueue
	besideQueue
)

// note notes a value that a persistent session gets from the store.
func (l *latest) note(tenant string, m *message.Message, from source) {
	key := l.key(tenant, m.Topic)
	l.mu.Lock()
	defer l.mu.Unlock()
	n, _ := l.topics.Get(key)
	p := &n.queued
	if from == besideQueue {
		p = &n.read
	}
	if m.At > p.at {
		*p = position{m.At, len(m.Payload) == 0}
		l.topics.Put(key, n)
	}
}

// successor returns a later value that may have passed m on the way to a client, or the zero position.
func (l *latest) successor(tenant string, m *message.Message, from source) (later position) {
	key := l.key(tenant, m.Topic)
	l.mu.Lock()
	defer l.mu.Unlock()
	n, _ := l.topics.Get(key)
	if n.live.at > m.At && (n.sender != m.Sender || m.Sender == 0) { // the messages of a connection keep their order
		later = n.live
	}
	if other := [...]position{fromQueue: n.read, besideQueue: n.queued}[from]; other.at > max(m.At, later.at) {
		later = other
	}
	return later
}

// stale is a topic whose last message to the client may not be its value. Guarded by conn.mu.
type stale struct {
	number    uint64 // of that message, see outbound.values; 0: a later one has followed
	at        uint64 // its position, which may be written more than once
	successor position
	reading   bool // the store is being asked for the value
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

// successorLocked returns the position up to which a later value may have passed d, or the zero position. Its
// empty is that of the latest such value that this node has had.
func (c *conn) successorLocked(d *delivery) (later position) {
	if d.corrects != 0 {
		return later
	}
	if d.m.At < c.out.newest {
		later = c.server.latest.successor(c.host.Client().Tenant, d.m, d.source())
	}
	later.at = max(later.at, c.scannedPastLocked(d))
	return later
}

// wroteValueLocked notes a value that is about to be written.
func (c *conn) wroteValueLocked(d *delivery) {
	m, o := d.m, &c.out
	if o.subscribed { // the client has missed the node's earlier values, but may still get older ones
		o.subscribed, o.newest = false, max(o.newest, c.server.latest.highestLive())
	}
	later := c.successorLocked(d)
	o.newest = max(o.newest, m.At)
	o.values++
	s := o.stale[m.Topic]
	switch {
	case later.at == 0 && s != nil:
		s.number = 0
		c.settleStaleLocked(m.Topic, s)
	case later.at != 0 && s != nil:
		s.number, s.at, s.successor = o.values, m.At, later
		c.rereadLocked(strings.Clone(m.Topic), s)
	case later.at != 0 && len(o.stale) < maxStale:
		if o.stale == nil {
			o.stale = map[string]*stale{}
		}
		topic := strings.Clone(m.Topic)
		o.stale[topic] = &stale{number: o.values, at: m.At, successor: later}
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
	number := s.number
	needed := func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return s.number == number
	}
	s.reading = c.server.Store().Reread(c.host.Client().Tenant, topic, needed, func(value *message.Message, read bool) {
		if c.host.CloseCode() != wire.None {
			return
		}
		if d := c.correction(topic, s, number, value, read); d != nil && !c.putBehindQueue(d) {
			d.Post()
		}
	})
}

// correction returns the delivery of a topic's value after the message with this number, or nil. value is nil
// if the topic has none, or if it was not read.
func (c *conn) correction(topic string, s *stale, number uint64, value *message.Message, read bool) *delivery {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.reading = false
	if s.number != 0 && (s.number != number || !read) {
		c.rereadLocked(topic, s)
		return nil
	}
	if value == nil && s.successor.empty {
		value = &message.Message{Topic: topic, Retain: true, At: s.successor.at}
	}
	d := &delivery{c: c, m: value, corrects: number}
	coming := value != nil && value.At > s.successor.at // the client gets that one anyway
	if s.number == 0 || value == nil || value.At == s.at || coming || !c.addMatchesLocked(d) {
		s.number = 0
		c.settleStaleLocked(topic, s)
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
