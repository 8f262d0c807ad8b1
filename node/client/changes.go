package client

import (
	"cmp"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
)

// changes passes changes to the callbacks of Sync. A recall, revision or leave waits until the application has
// handled the stored messages before it. Otherwise the application would remove a text that it does
// not have yet, and then keep it. Later changes wait behind such a one.
//
// An application need not take messages at all. While it does not, changes pass the messages in the
// inbox, and a recall removes its texts from there.
//
// A nil *changes stands for a Client without such callbacks.
type changes struct {
	report  func(Change)    // may be nil
	revised func(Revision)  // may be nil
	revise  func(*Revision) // applies it to the inbox; nil as recall is
	recall  func(*Mark)     // removes texts from the inbox; nil: OnMessage takes all messages
	done    <-chan struct{} // closed when the Client has ended
	room    chan struct{}   // capacity 1: waiting may have room again

	mu      sync.Mutex // also held during report, so that one runs at a time
	waiting []waitingChange
	timer   *time.Timer // see handlingTime; nil: none runs
	absence *time.Timer // see absenceTime; nil: none runs
	// Calls of Receive in progress, and when the last one ended or the Client began.
	receiving int
	received  time.Time
	// Stored messages so far: put into the inbox, returned by Receive, and handled.
	arrived, taken, handled uint64
}

type waitingChange struct {
	Change
	revision *Revision // in place of Change
	call     func()    // likewise: it reports to another callback
	after    uint64    // stored messages that must be handled first
}

const (
	// A message counts as handled when the application calls Receive again, or after handlingTime.
	handlingTime = 100 * time.Millisecond
	// An application that has not been in Receive for absenceTime counts as taking no messages.
	absenceTime = 2 * time.Second
	// With maxWaiting changes, the Client reads no more from its connection.
	maxWaiting = 1 << 14
)

func newChanges(c *Client) *changes {
	if c.cfg.Sync.OnChange == nil && !c.cfg.Sync.wantsChatFrames() {
		return nil
	}
	q := &changes{report: c.cfg.Sync.OnChange, revised: c.cfg.Sync.OnRevision, done: c.done, room: make(chan struct{}, 1), received: time.Now()}
	if c.cfg.OnMessage == nil {
		q.recall = func(m *Mark) { c.in.recall(m, userOf(c.cfg.Client)) }
		q.revise = func(r *Revision) { c.in.revise(r, userOf(c.cfg.Client)) }
	}
	return q
}

// update runs count, and then reports the changes that are due.
func (q *changes) update(count func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	count()
	for len(q.waiting) > 0 && (q.waiting[0].after <= q.handled || q.mayPassLocked()) {
		next := q.waiting[0]
		q.waiting[0], q.waiting = waitingChange{}, q.waiting[1:]
		work.Wake(q.room)
		q.reportLocked(&next)
	}
	if len(q.waiting) > 0 && q.waiting[0].after <= q.taken && q.timer == nil {
		taken := q.taken
		q.timer = time.AfterFunc(handlingTime, func() { q.update(func() { q.timeIsUpLocked(taken) }) })
	}
}

func (q *changes) reportLocked(w *waitingChange) {
	switch passes := w.after > q.handled; {
	case passes && w.Recalled != nil:
		q.recall(w.Recalled)
	case passes && w.revision != nil:
		q.revise(w.revision)
	}
	switch {
	case w.call != nil:
		w.call()
	case w.revision != nil && q.revised != nil:
		q.revised(*w.revision)
	case w.revision == nil && q.report != nil:
		q.report(w.Change)
	}
}

// mayPassLocked tells whether the application takes no messages. If that is not yet certain, it
// arranges for another update.
func (q *changes) mayPassLocked() bool {
	if q.recall == nil || q.receiving > 0 {
		return false
	}
	select {
	case <-q.done: // only Receive reports now
		return false
	default:
	}
	left := absenceTime - time.Since(q.received)
	if left > 0 && q.absence == nil {
		q.absence = time.AfterFunc(left, func() { q.update(func() { q.absence = nil }) })
	}
	return left <= 0
}

func (q *changes) timeIsUpLocked(taken uint64) {
	select {
	case <-q.done: // only Receive reports now, so the timer stays spent
	default:
		q.timer, q.handled = nil, max(q.handled, taken)
	}
}

// add reports a change now or later. It returns false if too many wait: call wait then.
func (q *changes) add(w waitingChange) (room bool) {
	if q == nil {
		return true
	}
	q.update(func() {
		if w.Recalled != nil || w.Left != nil || w.revision != nil {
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

// receiveBegins is called before Receive takes a message, and receiveReturns after it has or has
// given up.
func (q *changes) receiveBegins() {
	if q != nil {
		q.update(func() { q.handled, q.receiving = q.taken, q.receiving+1 })
	}
}

func (q *changes) receiveReturns(m *Message) {
	if q == nil {
		return
	}
	q.update(func() {
		q.receiving, q.received = q.receiving-1, time.Now()
		if m.At != 0 {
			q.taken++
		}
	})
}

// recalls tells whether a recall concerns a stored message of the conversation with.
func (m *Mark) recalls(with Address, e *Message) bool {
	return with.isConversation(m.With) && (e.Seq == m.Seq || m.All && e.Seq < m.Seq)
}

func (a Address) isConversation(b Address) bool { return a.IsGroup() == b.IsGroup() && a.to == b.to }

// recall takes recalled texts out of the messages that user has not received yet.
func (q *inbox) recall(m *Mark, user string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for b := q.first; b != nil; b = b.next {
		for i := b.from; i < b.to; i++ {
			if e := &b.m[i]; e.At != 0 && m.recalls(e.conversation(user), e) {
				before := e.cost()
				e.withdraw()
				q.bytes.Add(e.cost() - before)
			}
		}
	}
	work.Wake(q.room)
}

// conversation returns the conversation of a stored message, as user sees it.
func (m *Message) conversation(user string) Address {
	switch from := userOf(m.From); {
	case m.Kind == wire.ToGroup:
		return ToGroup(m.Group)
	case from != user:
		return ToClient(from)
	}
	return ToClient(userOf(m.To))
}

func userOf(client string) string { return wire.ClientID{ID: client}.User() }

// recall takes recalled texts out of a page that History has not returned yet.
func (p *page) recall(m *Mark) {
	for i := range p.messages {
		if e := &p.messages[i]; m.recalls(p.conversationOf(e), e) {
			e.withdraw()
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
