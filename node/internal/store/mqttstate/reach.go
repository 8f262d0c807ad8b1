package mqttstate

import (
	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// BatchEntries is how many entries the writer lets one batch add to queues. A thousand small messages
// to ten thousand sessions each would otherwise take a gigabyte on every copy, also after a restart.
const BatchEntries = 1 << 17

// broadcastEntries replaces BatchEntries for broadcasts to one topic. Their cost is mostly that of the two rows
// for each session, which they share.
const broadcastEntries = 1 << 20

// Reach is the topic of an op's message, and how many entries that adds at most.
type Reach struct {
	Topic
	Entries int
}

func (r Reach) isBroadcast() bool { return r.Entries > BatchEntries/2 }

// Fitting returns how many of n ops belong into one batch, but at least one. Broadcasts share none with other
// ops, so that earlier ones need not wait, and readers need not either: see meanwhile.
func Fitting(n int, reachOf func(int) Reach) int {
	first, limit := reachOf(0), BatchEntries
	if first.isBroadcast() {
		limit = broadcastEntries
	}
	entries := first.Entries
	for i := 1; i < n; i++ {
		r := reachOf(i)
		entries += r.Entries
		apart := (first.isBroadcast() || r.isBroadcast()) && r != first
		if apart || entries > limit {
			return i
		}
	}
	return n
}

// Subscribers estimates the entries that a message to a topic adds. The result is never too low.
func (l *State) Subscribers(tenant, topic string) int {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.subscribersLocked(tenant, topic)
}

func (l *State) subscribersLocked(tenant, topic string) (n int) {
	for _, a := range l.audiences(tenant, topic) {
		n += min(a.queued, len(a.plain)+len(a.shares))
	}
	return n
}

// Entries returns those of Reach. It stays for programs written against a release.
func (l *State) Entries(client wire.ClientID, command []byte) int {
	return l.Reach(client, command).Entries
}

// Reach returns that of the message that a command may publish: its own, or the client's will.
func (l *State) Reach(client wire.ClientID, command []byte) Reach {
	var c Command
	if wire.UnmarshalLong(command, &c) != nil {
		return Reach{}
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	var encoded []byte
	switch s := l.sessions[client]; {
	case c.Publish != nil:
		encoded = c.Publish.Message
	case (c.Open != nil || c.Close != nil || c.Expire != nil) && s != nil && s.will != nil:
		encoded = s.will.Message
	}
	m, err := mqttmsg.Decode(encoded)
	if err != nil || m.QoS == 0 {
		return Reach{}
	}
	return Reach{Topic{client.Tenant, m.Topic}, l.subscribersLocked(client.Tenant, m.Topic)}
}

// Subscriptions counts those of all sessions. No message adds more entries.
func (l *State) Subscriptions() int {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.subscribed
}

// smallAck is the size of an Ack with a few dozen places. A client that sends more may soon reach its Window.
const smallAck = 128

// CanWait reports whether a command only frees a few places of a queue, so that no client waits for it.
// A connection that uses QoS 2 always names a place as received.
func CanWait(command []byte) bool {
	if len(command) > smallAck {
		return false
	}
	var c Command
	return wire.Unmarshal(command, &c) == nil && c.Ack != nil && len(c.Ack.Received)+len(c.Ack.Declined) == 0
}
