package client

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/recent"
)

// A held id with agingSenders or more forgets those that were silent for senderAge, or at most twice as long.
const (
	agingSenders = 8
	senderAge    = 10 * time.Minute
)

// heldDedupe is dedupe for the live messages to many of a held id. A program may have thousands of members of one
// busy group, so it stores no message ids. Two counters for each sender are enough, because the id has only one
// session, and handles its messages in order. Guarded by inbox.mu.
type heldDedupe struct {
	senders recent.Map[uint64, highestCounters]
	aging   *time.Timer // nil: it does not run
}

type highestCounters struct{ received, acked uint64 }

func (q *inbox) admitHeldLocked(f *wire.Frame) (fresh, acked bool) {
	if q.toMany == nil {
		q.toMany = new(heldDedupe)
		q.toMany.senders.Limit = dedupeSenders
	}
	highest, _ := q.toMany.senders.Get(f.Instance)
	if f.ID <= highest.received {
		return false, f.ID == highest.acked // a lower one may never have arrived
	}
	highest.received = f.ID
	q.toMany.senders.Put(f.Instance, highest)
	q.ageLocked()
	return true, false
}

// markAcked ignores the senders of other messages. d may be nil.
func (d *heldDedupe) markAcked(id wire.MessageID) {
	if d == nil {
		return
	}
	if highest, known := d.senders.Get(id.Instance); known {
		highest.acked = id.Counter
		d.senders.Put(id.Instance, highest)
	}
}

func (q *inbox) ageLocked() {
	d := q.toMany
	if d.aging != nil || d.senders.Len() < agingSenders {
		return
	}
	d.aging = time.AfterFunc(senderAge, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		if d.aging != nil {
			d.senders.Rotate()
			d.aging = nil
			q.ageLocked()
		}
	})
}

func (q *inbox) stopAging() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if d := q.toMany; d != nil && d.aging != nil {
		d.aging.Stop()
		d.aging = nil
	}
}
