package routing

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/recent"
	"imroute/node/internal/routing/ownership"
	"imroute/raftfsm"
)

// A stored message reaches its recipient's node from the store's writer, and a live one through a lane. So a live message
// could pass a stored one whose sender already has the result. To prevent that, the sender's node remembers the position
// of the stored message, and later live messages to the same address carry it in wire.Forward.After.
//
// Invariant: no session gets such a message before it has the stored messages up to that position. A direct message is
// refused until then, and waits in its sender's retry queue. One to a group waits at the head of the group's fan-out.

const (
	// rememberTime is how long a position is remembered. Afterwards, the sender's live messages cost no more than others.
	rememberTime = wire.MaxTimeout
	// rememberedPairs is the least number of pairs of sender and address that a node remembers.
	rememberedPairs = 1 << 17
)

// lastStored has the last stored message of each sender here to each address, and an entry without a position for the
// sender itself. Pairs that share a hash only wait for each other's messages.
type lastStored struct {
	seed maphash.Seed

	mu sync.Mutex
	by recent.Map[uint64, storedMessage]
}

type storedMessage struct {
	position uint64
	until    time.Duration
}

func (l *lastStored) open() { l.seed, l.by.Limit = maphash.MakeSeed(), rememberedPairs }

// key ignores the recipient's device, because conversations are between users.
func (l *lastStored) key(from string, m *wire.Forward) uint64 {
	to := addressOf(m)
	if m.Kind != wire.ToGroup {
		to.kind, to.to = wire.ToClient, wire.ClientID{ID: m.To}.User()
	}
	type pair struct {
		from string
		to   address
	}
	return maphash.Comparable(l.seed, pair{from, to})
}

// remembering is the sender of a stored message.
type remembering struct {
	Sender
	last *lastStored
	from string
	key  uint64
}

func (s remembering) Ended(counter uint64, o wire.Outcome) {
	if l := s.last; o.Code == wire.Stored {
		now := clock.Now()
		l.mu.Lock()
		position := o.At
		if former, _ := l.by.Get(s.key); now < former.until { // a repeat has the position of its first attempt
			position = max(position, former.position)
		}
		l.by.Put(s.key, storedMessage{position, now + rememberTime})
		l.by.Put(maphash.String(l.seed, s.from), storedMessage{until: now + rememberTime})
		l.mu.Unlock()
	}
	s.Sender.Ended(counter, o)
}

// RememberStored returns the Sender that must get the outcome of a stored message. from is the From of the same sender's
// live messages.
func (r *Router) RememberStored(s Sender, from string, m *wire.Forward) Sender {
	return remembering{s, &r.lastStored, from, r.lastStored.key(from, m)}
}

// HasStored reports whether OrderAfterStored may still have an effect for a sender, such as one that has reconnected.
func (r *Router) HasStored(from string) bool {
	l := &r.lastStored
	l.mu.Lock()
	defer l.mu.Unlock()
	last, known := l.by.Get(maphash.String(l.seed, from))
	return known && clock.Now() < last.until
}

// OrderAfterStored precedes Send if the sender may have stored a message. It sets m.After.
func (r *Router) OrderAfterStored(m *wire.Forward) {
	toAnother := m.Kind == wire.ToClient && m.To != m.From // a session does not get its own stored messages
	if !toAnother && m.Kind != wire.ToGroup || r.Table.FeatureLevel() < raftfsm.StoredOrderFeatureLevel {
		return
	}
	l := &r.lastStored
	key := l.key(m.From, m)
	l.mu.Lock()
	last, known := l.by.Get(key)
	l.mu.Unlock()
	if known && clock.Now() < last.until {
		m.After = last.position
	}
}

// passesStored reports whether a direct message would reach a session before a stored one that it must follow. Answers to
// a program may, because a handler that waits for one holds up the stored messages.
func passesStored(l *Incarnation, h ownership.Holder, m *wire.Forward) bool {
	return m.After != 0 && !(m.Re != 0 && h.HandsOver()) && !l.Store.HasGiven(h, m.After)
}

// mustWait reports whether a message to a group would pass a stored one.
func (m *fanoutMessage) mustWait() bool {
	return m.after != 0 && m.r.ctx.Err() == nil && !m.incarnation.Store.HasDispatched(m.after)
}

// awaitStored returns when the message may have its turn, or has timed out. Only its queue's worker may call it.
func (m *fanoutMessage) awaitStored() {
	left := wire.MaxTimeout
	if deadline := m.multicast.Deadline; !deadline.IsZero() {
		left = time.Until(deadline)
	}
	ctx, cancel := context.WithTimeout(m.r.ctx, left)
	defer cancel()
	poll(ctx, func() bool { return !m.mustWait() })
	f := &m.r.fanout
	f.mu.Lock()
	defer f.mu.Unlock()
	m.after = 0
}

// placeLocked returns where a message joins the queue. The subscribers of MQTT filters get stored messages through the
// same queue, so such a message goes before the live ones that wait for it.
func (q *fanoutQueue) placeLocked(m *fanoutMessage) int {
	if m.stored {
		position := m.multicast.Content().At
		if i := slices.IndexFunc(q.messages, func(live *fanoutMessage) bool { return live.after != 0 && live.after >= position }); i >= 0 {
			return i
		}
	}
	return len(q.messages)
}
