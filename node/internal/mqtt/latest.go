package mqtt

import (
	"hash/maphash"
	"sync"

	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/recent"
)

// Retained messages of one topic come from several nodes, so one may arrive after its successor in the store.
// It has been acknowledged, or will be, so the client gets it. Then it gets the retained message again.

// latest has the newest retained message that this node has had of each topic, without its content.
type latest struct {
	seed maphash.Seed

	mu     sync.Mutex
	topics recent.Map[uint64, newest] // by the hash of tenant and topic
}

type newest struct {
	live         uint64 // a position
	queued, read uint64 // those of what a persistent session got from its queue, or for a new subscription
	from         uint64 // the hash of the client that has published live
	sender       uint64 // its mqttmsg.Message.Sender, or 0 once that connection has sent an older value after it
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
func isValue(m *mqttmsg.Message) bool { return m.Retain && m.At != 0 }

// outdated records a message that comes live. It reports whether the same client has replaced it already, with a
// later connection or its will. The client has no acknowledgement then, and has given it up or repeated it.
// A repeat with QoS 2 keeps its position, so such a message is never outdated. What the store publishes again
// is outdated by any later value. It outdates nothing, because its connection may be well.
func (l *latest) outdated(tenant string, m *mqttmsg.Message) bool {
	if !isValue(m) {
		return false
	}
	key, from := l.key(tenant, m.Topic), maphash.String(l.seed, m.From)
	again := m.Counter&mqttmsg.Again != 0
	l.mu.Lock()
	defer l.mu.Unlock()
	n, _ := l.topics.Get(key)
	if m.At < n.live && m.Sender == n.sender { // such as a repeat with QoS 2, after one with QoS 1 that was stored again
		n.sender = 0
		l.topics.Put(key, n)
	}
	if m.At <= n.live {
		return again || from == n.from && m.QoS < 2
	}
	if again {
		from = 0
	}
	n.live, n.from, n.sender = m.At, from, m.Sender
	l.topics.Put(key, n)
	return false
}

// source says how a value comes to a client.
type source uint8

const (
	onlyLive source = iota // the client has no queue
	fromQueue
	besideQueue
)

// record records a value that a persistent session gets from the store.
func (l *latest) record(tenant string, m *mqttmsg.Message, from source) {
	key := l.key(tenant, m.Topic)
	l.mu.Lock()
	defer l.mu.Unlock()
	n, _ := l.topics.Get(key)
	p := &n.queued
	if from == besideQueue {
		p = &n.read
	}
	if m.At > *p {
		*p = m.At
		l.topics.Put(key, n)
	}
}

// successor returns the position of a later value that may have passed m on the way to a client, or 0.
func (l *latest) successor(tenant string, m *mqttmsg.Message, from source) (later uint64) {
	key := l.key(tenant, m.Topic)
	l.mu.Lock()
	defer l.mu.Unlock()
	n, _ := l.topics.Get(key)
	if n.live > m.At && (n.sender != m.Sender || m.Sender == 0) { // the messages of a connection keep their order
		later = n.live
	}
	if other := [...]uint64{fromQueue: n.read, besideQueue: n.queued}[from]; other > max(m.At, later) {
		later = other
	}
	return later
}
