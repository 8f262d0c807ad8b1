package mqttstate

import (
	"sync"

	"imroute/mesh/wire"
)

// A batch with a broadcast to connected sessions may take seconds, but changes only queues. Clients that store nothing
// need other parts of the State to connect and subscribe, and may read those meanwhile. Nobody has the answers of
// that batch yet, so such a read counts as one before it.

// parts is a set of parts of the State.
type parts uint8

const (
	// roster says which sessions and subscriptions exist, and whose wills are in the outbox.
	roster parts = 1 << iota
	// retainedTopics is what the memory has of the retained messages.
	retainedTopics

	allParts = roster | retainedTopics
)

// meanwhile knows what the batch in progress has not changed so far.
type meanwhile struct {
	mu     sync.RWMutex // Apply takes it after State.mu
	intact parts        // none between batches; only Apply writes it
	before totals
}

func (m *meanwhile) begin(before totals) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.intact, m.before = allParts, before
}

// claim waits for the readers of some parts, and keeps further ones out until the batch has ended.
func (m *meanwhile) claim(p parts) {
	if m.intact&p == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.intact &^= p
}

// read calls f, and returns true, if a batch is in progress that has left a part intact. f must read nothing else.
func (m *meanwhile) read(p parts, f func(*totals)) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.intact&p == 0 {
		return false
	}
	f(&m.before)
	return true
}

// readPart is State.read for an f that needs only one part, and the totals.
func (l *State) readPart(p parts, f func(*totals)) error {
	if l.meanwhile.read(p, f) {
		return nil
	}
	return l.read(func() error {
		f(&l.totals)
		return nil
	})
}

// unknownMeanwhile reports whether a batch is in progress, before which a client had neither session nor will.
func (l *State) unknownMeanwhile(client wire.ClientID) (unknown bool) {
	l.meanwhile.read(roster, func(*totals) { unknown = l.sessions[client] == nil && l.sending[client] == 0 })
	return unknown
}

// onlyQueues reports whether a command leaves all parts intact, or claims them where it changes them.
func (c *Command) onlyQueues() bool { return c.Publish != nil || c.Ack != nil }
