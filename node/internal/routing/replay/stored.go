package replay

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"imroute/node/internal/base/clock"
)

// This file has what is special about stored messages: see DESIGN.md.

// storedNeed says what a returning session needs of the stored messages in its list.
type storedNeed uint8

const (
	needsMessages storedNeed = 1 // it does not use sync
	needsChanges  storedNeed = 2 // it does, but has joined groups that sync does not cover: see listKey.NextAt
)

const (
	// storeWait outlasts the election of a writer, and leaves time for the live messages within moveHold.
	storeWait = 3 * time.Second
	// staleTime follows a storeWait in vain. Batches are serial, so a second wait would cost a drain its live messages.
	staleTime = moveHold
	// readTime is the longest time for which an SDK goes on sending although nothing reaches it.
	readTime = 20 * time.Second
	// maxRepeats is how many stored messages every SDK recognises when they come again.
	maxRepeats = 1024
)

// storedState is guarded by List.mu.
type storedState struct {
	dropped   storedPlace   // the last one before those in List.numbers; zero if there is none
	droppedAt uint64        // an upper bound for its position; 0: see droppedAtLocked
	readUntil time.Duration // a client that does not count is taken to have what was queued before; 0 without resume
	unread    uint32        // the ring's first number since readUntil, which outlasts the times of evicted messages
	hasUnread bool          // that number is known; otherwise an evicted message may cause a needless gap
	queued    uint32        // how many there were when a session with resume ended
	last      uint64        // the highest position that was added
	stale     bool          // see StoreSkipped
}

// storedPlace is where a stored message stands in a list.
type storedPlace struct {
	number     uint32
	nth        uint32 // how many stored messages to groups there are up to here; clients count only those
	liveBefore uint64
}

// next returns the place of the stored message that follows p.
func (p storedPlace) next(number uint32, liveBefore uint64) storedPlace {
	if !isDirect(number) {
		p.nth++
	}
	return storedPlace{number, p.nth, liveBefore}
}

func (p storedPlace) exists() bool { return isStored(p.number) }

// storedLocked returns the state of the stored messages, which it allocates on first use.
func (l *List) storedLocked() *storedState {
	if l.stored == nil {
		l.stored = &storedState{}
		if l.client.Resumes() {
			l.stored.readUntil = math.MaxInt64
		}
	}
	return l.stored
}

func (c *Client) storedNeed() storedNeed {
	switch syncs := c.syncing() != nil; {
	case syncs && (c.visitedAtSync.Load() || c.visitsGroups()):
		return needsChanges
	case !syncs:
		return needsMessages
	}
	return 0
}

// askForStored adds what the session needs to a key, once its node gets all further stored messages or has had its time.
func (c *Client) askForStored(ctx context.Context, k *listKey) {
	k.HidesSender = c.session.HidesSender()
	if k.Stored = c.storedNeed(); k.Stored != 0 {
		c.sv.cfg.Store.AwaitFirstConnection(ctx)
	}
	if k.Stored == needsChanges {
		k.NextAt = c.syncing().Position() + 1
	}
}

// StoreSkipped notes that this node will never get some changes of the store: its first line begins at the present, and so
// does one that lags too far. Its lists may then lack messages and recalls, so their clients get a gap. It does not block.
func (sv *Service) StoreSkipped() {
	sv.skips.Add(1)
	for _, l := range sv.allLists() {
		if l.client.storedNeed() == 0 {
			continue
		}
		l.mu.Lock()
		l.storedLocked().stale = true
		absent := l.absent
		l.mu.Unlock()
		if !absent && l.Void() {
			l.client.queue.ReportGap()
		}
	}
}

// Heard precedes Close. The client's last sign of life was so long ago.
func (l *List) Heard(ago time.Duration) {
	l.limitRead(clock.Now() - ago - readTime)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.client.Resumes() {
		l.stored.queued = l.stored.dropped.nth
		for i := range l.count {
			if number := *l.atLocked(i); isStored(number) && !isDirect(number) {
				l.stored.queued++
			}
		}
	}
}

func (l *List) limitRead(until time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if until < l.storedLocked().readUntil {
		l.stored.readUntil = until
		l.stored.unread, l.stored.hasUnread = l.client.sv.memory.firstSince(l.ring, until)
	}
}

func (l *List) storedNow() storedState {
	l.mu.Lock()
	defer l.mu.Unlock()
	return *l.storedLocked()
}

// droppedAtLocked returns an upper bound for the positions of the stored changes that the list has dropped, or 0.
func (l *List) droppedAtLocked() uint64 {
	if !l.stored.dropped.exists() {
		return 0
	}
	return cmp.Or(l.stored.droppedAt, min(l.client.sv.memory.positionOf(l.ring, l.stored.dropped.number), l.stored.last))
}

// lacksDroppedLocked reports whether a returning client may need a stored message that the list has dropped.
func (l *List) lacksDroppedLocked(k listKey) bool {
	if k.NextAt != 0 {
		return l.droppedAtLocked() >= k.NextAt
	}
	return l.stored.dropped.exists() && l.lacksLocked(k, l.stored.dropped)
}

// mayLackLocked reports whether a replay includes a stored message that the list has. Clients do not count direct ones,
// so they get all that follow the last message that they have counted, and drop the repeats by their positions.
func (l *List) mayLackLocked(k listKey, p storedPlace) bool {
	if isDirect(p.number) && k.Stored == needsMessages && k.NextStored > 0 {
		return p.liveBefore >= k.Received && p.nth+1 >= k.NextStored
	}
	return l.lacksLocked(k, p)
}

// lacksLocked reports whether a returning client needs a stored message. Where its counts do not tell, readUntil decides.
func (l *List) lacksLocked(k listKey, p storedPlace) bool {
	switch {
	case k.NextAt != 0:
		return !isDirect(p.number) && min(l.client.sv.memory.positionOf(l.ring, p.number), l.stored.last) >= k.NextAt
	case k.Stored != needsMessages, p.liveBefore < k.Received:
		return false
	case k.NextStored > 0 && !(isDirect(p.number) && p.nth+1 == k.NextStored):
		return p.nth >= k.NextStored
	case l.since >= l.stored.readUntil:
		return true
	case l.stored.hasUnread && int32(p.number-l.stored.unread) < 0:
		return false
	}
	return l.client.sv.memory.addedBy(l.ring, p.number) >= l.stored.readUntil
}

// awaitStore reports whether the lists have every message that was stored before the request, with its present text.
// It returns true if the request needs none.
func (sv *Service) awaitStore(ctx context.Context, q *Request) bool {
	if !slices.ContainsFunc(q.Lists, func(k listKey) bool { return k.Stored != 0 }) {
		return true
	}
	if clock.Now() < time.Duration(sv.staleUntil.Load()) {
		return false
	}
	wait := storeWait
	if q.Step == stepSalvage {
		wait = salvageTime / 2
	}
	current := sv.reaches(ctx, 0, wait)
	if !current && wait == storeWait && ctx.Err() == nil {
		sv.staleUntil.Store(int64(clock.Now() + staleTime))
	}
	return current
}

// reaches reports whether Config.AwaitStore succeeds within a time.
func (sv *Service) reaches(ctx context.Context, position uint64, wait time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return sv.cfg.Store.AwaitChanges(ctx, position) == nil
}

// awaitOwnCopies lets this node dispatch the stored messages of a reply, up to a position. The sessions then hold back
// all that precedes those, such as messages to a new group, which an SDK would drop after them. If that takes too long, the
// answers lose their stored messages instead.
func (sv *Service) awaitOwnCopies(ctx context.Context, what step, position uint64, answers []answer) {
	wait := salvageTime
	if what == stepSalvage {
		wait = salvageTime / 5
	}
	if position == 0 || sv.reaches(ctx, position, wait) {
		return
	}
	for i := range answers {
		if a := &answers[i]; slices.ContainsFunc(a.numbers, isStored) {
			a.numbers, a.Complete = slices.DeleteFunc(a.numbers, isStored), false
		}
	}
}
