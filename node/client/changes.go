package client

import (
	"cmp"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/work"
)

// changes passes changes to Sync.OnChange. A recall or a leave waits until the application has
// handled the stored messages before it. Otherwise the application would remove a text that it does
// not have yet, and then keep it. Later changes wait behind such a one.
//
// A nil *changes stands for a Client without OnChange.
type changes struct {
	report func(Change)
	done   <-chan struct{} // closed when the Client has ended
	room   chan struct{}   // capacity 1: waiting may have room again

	mu      sync.Mutex // also held during report, so that one runs at a time
	waiting []waitingChange
	timer   *time.Timer // see handlingTime; nil: none runs
	// Stored messages so far: put into the inbox, returned by Receive, and handled.
	arrived, taken, handled uint64
}

type waitingChange struct {
	Change
	after uint64 // stored messages that must be handled first
}

const (
	// A message counts as handled when the application calls Receive again, or after handlingTime.
	handlingTime = 100 * time.Millisecond
	// With maxWaiting changes, the Client reads no more from its connection.
	maxWaiting = 1 << 14
)

func newChanges(cfg *Sync, done <-chan struct{}) *changes {
	if cfg == nil || cfg.OnChange == nil {
		return nil
	}
	return &changes{report: cfg.OnChange, done: done, room: make(chan struct{}, 1)}
}

// update runs count, and then reports the changes that are due.
func (q *changes) update(count func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	count()
	for len(q.waiting) > 0 && q.waiting[0].after <= q.handled {
		next := q.waiting[0].Change
		q.waiting = q.waiting[1:]
		work.Wake(q.room)
		q.report(next)
	}
	if len(q.waiting) > 0 && q.waiting[0].after <= q.taken && q.timer == nil {
		taken := q.taken
		q.timer = time.AfterFunc(handlingTime, func() { q.update(func() { q.timeIsUpLocked(taken) }) })
	}
}

func (q *changes) timeIsUpLocked(taken uint64) {
	select {
	case <-q.done: // only Receive reports now, so the timer stays spent
	default:
		q.timer, q.handled = nil, max(q.handled, taken)
	}
}

// add reports a change now or later. It returns false if too many wait: call wait then.
func (q *changes) add(c Change) (room bool) {
	if q == nil {
		return true
	}
	q.update(func() {
		w := waitingChange{Change: c}
		if c.Recalled != nil || c.Left != nil {
			w.after = q.arrived
		}
		q.waiting = append(q.waiting, w)
		room = len(q.waiting) < maxWaiting
	})
	return room
}

// wait returns once there is room or stop is closed.
func (q *changes) wait(stop <-chan struct{}) {
	for {
		room := false
		q.update(func() { room = len(q.waiting) < maxWaiting })
		if room {
			return
		}
		select {
		case <-q.room:
		case <-stop:
			return
		}
	}
}

// arrives is called before a message goes into the inbox.
func (q *changes) arrives(m *Message) {
	if q != nil && m.At != 0 {
		q.update(func() { q.arrived++ })
	}
}

// wasHandled is called after OnMessage.
func (q *changes) wasHandled(m *Message) {
	if q != nil && m.At != 0 {
		q.update(func() { q.handled++ })
	}
}

// receiveBegins is called before Receive takes a message, and receiveReturns after it has.
func (q *changes) receiveBegins() {
	if q != nil {
		q.update(func() { q.handled = q.taken })
	}
}

func (q *changes) receiveReturns(m *Message) {
	if q != nil && m.At != 0 {
		q.update(func() { q.taken++ })
	}
}

// recall takes recalled texts out of a page that History has not returned yet.
func (p *page) recall(m *Mark) {
	for i := range p.messages {
		e := &p.messages[i]
		with := p.conversationOf(e)
		same := with.IsGroup() == m.With.IsGroup() && with.to == m.With.to
		if same && (e.Seq == m.Seq || m.All && e.Seq < m.Seq) {
			e.Payload, e.Refs, e.Recalled = nil, nil, true
		}
	}
}

func markOf(f *wire.Frame) *Mark {
	return &Mark{
		With: conversationWith(f), From: strings.Clone(f.Client), Seq: f.Seq, At: f.At,
		All: f.Type == wire.TypeRecall && f.First != 0, Erased: f.Type == wire.TypeRecall && f.Code == wire.Gone,
	}
}

// synced gives a client without messages the position of its sync. Otherwise its next login would
// bring all groups that the user has ever left.
func (q *inbox) synced(at uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.at = cmp.Or(q.at, at)
}
