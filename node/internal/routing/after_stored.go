package routing

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ownership"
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
//
// Every live message of such a sender reads it, so readers take no lock and write nothing. The entries are in two
// generations. The older one is forgotten when the newer one is full, or has existed for rememberTime.
type lastStored struct {
	seed    maphash.Seed
	entries atomic.Pointer[generations] // nil: nothing was stored lately

	mu     sync.Mutex // for writers
	young  int        // entries in that generation
	expiry *time.Timer
}

// generations maps a key to its storedMessage.
type generations struct{ young, old *sync.Map }

type storedMessage struct {
	position uint64
	until    time.Duration
}

func (l *lastStored) open() { l.seed = maphash.MakeSeed() }

func (l *lastStored) isEmpty() bool { return l.entries.Load() == nil }

// get reports whether a key has an entry that has not expired.
func (l *lastStored) get(key uint64) (position uint64, found bool) {
	all := l.entries.Load()
	if all == nil {
		return 0, false
	}
	entry, found := all.young.Load(key)
	if !found {
		entry, found = all.old.Load(key)
	}
	if last, _ := entry.(storedMessage); found && clock.Now() < last.until {
		return last.position, true
	}
	return 0, false
}

// put never lowers a position, because a repeat has that of its first attempt.
func (l *lastStored) put(key, position uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	former, _ := l.get(key)
	if l.isEmpty() || l.young >= rememberedPairs {
		l.rotateLocked()
	}
	entry := storedMessage{max(position, former), clock.Now() + rememberTime}
	if _, replaced := l.entries.Load().young.Swap(key, entry); !replaced {
		l.young++
	}
}

// rotateLocked begins a generation.
func (l *lastStored) rotateLocked() {
	next := &generations{young: new(sync.Map), old: new(sync.Map)}
	if all := l.entries.Load(); all != nil {
		next.old = all.young
		l.expiry.Stop()
	}
	l.entries.Store(next)
	l.young, l.expiry = 0, time.AfterFunc(rememberTime, func() { l.expire(next) })
}

func (l *lastStored) expire(all *generations) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.entries.Load() != all:
	case l.young == 0:
		l.entries.Store(nil)
	default:
		l.rotateLocked()
	}
}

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
		l.put(s.key, o.At)
		l.put(maphash.String(l.seed, s.from), 0)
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
	_, found := r.lastStored.get(maphash.String(r.lastStored.seed, from))
	return found
}

// OrderAfterStored precedes Send if the sender may have stored a message. It sets m.After.
func (r *Router) OrderAfterStored(m *wire.Forward) {
	l := &r.lastStored
	if l.isEmpty() {
		return
	}
	toAnother := m.Kind == wire.ToClient && m.To != m.From // a session does not get its own stored messages
	if toAnother || m.Kind == wire.ToGroup {
		m.After, _ = l.get(l.key(m.From, m))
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
