package client

import (
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// unread gives the handler of a held id its stored messages, beginning at the read marks: see hold.Sync.
//
// Invariant: the messages that are marked as done are a prefix of those that the node has sent. A read mark covers all
// earlier messages of its conversation, so after one message was left undone, no later one may begin.
//
// A nil *unread stands for a Client without such a sync.
type unread struct {
	maxAge time.Duration // 0: no limit
	marks  marks

	mu     sync.Mutex
	begun  bool // the node's reset has come; earlier stored messages come again after it
	halted bool // a message was left undone
	// waiting has an entry for each message of the sync that is in the inbox, in the same order.
	waiting []waitingMessage
}

type waitingMessage struct {
	with     Address
	seq, at  uint64
	recalled bool
}

// syncUnread implements handover.Session.Sync.
func (c *Client) syncUnread(maxAge time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unread.Store(&unread{maxAge: maxAge, marks: marks{c: c}})
	if s := c.cur; s != nil { // otherwise the id is lost already
		c.counter++
		s.out.append(&wire.Frame{Type: wire.TypeSync, ID: c.counter, Handover: handover.Unread})
		s.kickLocked()
	}
}

// resyncUnreadLocked continues the sync of an id that has changed its node.
func (c *Client) resyncUnreadLocked(s *session) {
	u := c.unread.Load()
	if u == nil {
		return
	}
	c.counter++
	s.out.append(&wire.Frame{Type: wire.TypeSync, ID: c.counter, Handover: handover.Unread})
	if u.marks.open > 0 { // their results ended with the former session
		u.marks.sendLocked()
	}
}

// begin follows the node's reset frame. It returns false if the sync has begun in an earlier session.
func (u *unread) begin() (first bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	first, u.begun = !u.begun, true
	return first
}

// admits reports whether a message that has arrived goes into the inbox.
func (u *unread) admits(m *Message) bool {
	if u == nil || m.At == 0 {
		return true
	}
	user := m.via.id.User()
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.begun || u.halted || m.Imported || userOf(m.From) == user {
		return false
	}
	u.waiting = append(u.waiting, waitingMessage{m.conversation(user), m.Seq, m.At, m.Recalled})
	return true
}

// recall keeps recalled messages that are in the inbox from the handler.
func (u *unread) recall(gone *Mark) {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range u.waiting {
		w := &u.waiting[i]
		w.recalled = w.recalled || gone.recalls(w.with, &Message{Seq: w.seq})
	}
}

// take removes the entry of the inbox's next stored message. ok is false if the message must be left alone. That
// includes one from before the sync, which has no entry.
func (u *unread) take(m *Message) (w waitingMessage, ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.waiting) == 0 || u.waiting[0].at != m.At {
		return w, false
	}
	w = u.waiting[0]
	if u.waiting = u.waiting[1:]; len(u.waiting) == 0 {
		u.waiting = nil // an idle id keeps no memory
	}
	return w, true
}

// halt leaves all further stored messages to the next holder.
func (u *unread) halt() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.halted, u.waiting = true, nil
}

// handleStored is handleHeld for a stored message.
func (c *Client) handleStored(m *Message) {
	if c.unread.Load() == nil && !c.mayBegin() { // this waits for Kind.Open, which may bring a sync
		return
	}
	u := c.unread.Load()
	if u == nil {
		c.handleHeld(m)
		return
	}
	w, ok := u.take(m)
	if !ok {
		return
	}
	obsolete := w.recalled || u.maxAge > 0 && m.Age() > u.maxAge
	done := !c.cfg.Holder.Leaves() && (obsolete || c.handleHeld(m) && !m.refused())
	if obsolete && done {
		c.noteHandler(m, handover.Skipped)
	}
	if !done {
		u.halt()
	} else if !u.marks.add(w.with, w.seq) {
		u.marks.wait(c.handlerContext())
	}
}

// Age returns the time since the cluster stored the message, or 0 for a live one. For an id of package hold it is
// measured by the cluster's clock, so a wrong clock of the program's machine does not matter. Other clients
// compare Time with their own clock.
func (m Message) Age() time.Duration {
	if m.Time.IsZero() {
		return 0
	}
	now := time.Now()
	if m.via != nil {
		if slot := m.via.in.slot.Load(); slot != nil {
			now = slot.ClusterTime()
		}
	}
	return max(now.Sub(m.Time), 0)
}
