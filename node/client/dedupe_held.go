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
// busy group, so each sender gets a window of fixed size. That can be short, because the id has only one session,
// in which its node drops repeats too. Guarded by inbox.mu.
type heldDedupe struct {
	senders recent.Map[uint64, counterWindow]
	aging   *time.Timer // nil: it does not run
}

// counterWindow knows the 64 counters up to top. Lower ones count as new, unless they are at most passed.
type counterWindow struct {
	top, passed     uint64 // as in seenIDs
	received, acked uint64 // see bit
}

// bit returns 0 for a counter outside the window.
func (w counterWindow) bit(counter uint64) uint64 { return 1 << (w.top - counter) }

func (q *inbox) admitHeldLocked(f *wire.Frame) (fresh, acked bool) {
	if q.toMany == nil {
		q.toMany = new(heldDedupe)
		q.toMany.senders.Limit = dedupeSenders
	}
	w, _ := q.toMany.senders.Get(f.Instance)
	if f.ID > w.top {
		ahead := f.ID - w.top
		w.top, w.received, w.acked = f.ID, w.received<<ahead, w.acked<<ahead
	} else if f.Ack == wire.AckNone {
		return false, false
	}
	if f.ID <= w.passed || w.received&w.bit(f.ID) != 0 {
		return false, w.acked&w.bit(f.ID) != 0
	}
	if w.received |= w.bit(f.ID); f.Ack == wire.AckNone {
		w.passed = f.ID
	}
	q.toMany.senders.Put(f.Instance, w)
	q.ageLocked()
	return true, false
}

// markAcked ignores the senders of other messages. d may be nil.
func (d *heldDedupe) markAcked(id wire.MessageID) {
	if d == nil {
		return
	}
	if w, known := d.senders.Get(id.Instance); known {
		w.acked |= w.received & w.bit(id.Counter)
		d.senders.Put(id.Instance, w)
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
