package client

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
	"imroute/node/internal/transport/slotmux"
)

// unread gives the handler of a held id its stored messages: see hold.Sync. The node has the rules. The Client asks it
// before each message that has no permit, and reports the outcome.
//
// A nil *unread stands for a Client without such a sync.
type unread struct {
	maxAge      time.Duration // 0: no limit
	maxAttempts int           // see handover.Work
	onlyJobs    bool          // the node has begun the rounds, and other stored messages come as to an id without a sync
	round       atomic.Pointer[round]
	unflushed   atomic.Bool // the node may still be storing an outcome

	done doneLog // owned by the goroutine of the handlers
}

// doneLog has the positions of the last messages that are done. The node of a former session may not have stored their
// outcomes, so they can come again. They are then reported as done without the handler.
//
// A range of positions would not do, because it can include a message that was set aside and is retried later.
type doneLog struct {
	s       *session
	present []uint64 // of that session
	former  []uint64 // of earlier ones, as long as they may come again
}

// maxDoneLog exceeds the number of messages that a node lets begin before it has stored the earlier outcomes.
const maxDoneLog = 128

func latestDone(positions []uint64) []uint64 { return positions[max(0, len(positions)-maxDoneLog):] }

// enter takes the session of the next message.
func (d *doneLog) enter(s *session) {
	if d.s != s {
		*d = doneLog{s: s, former: latestDone(append(d.former, d.present...))}
	}
}

func (d *doneLog) add(at uint64) { d.present = latestDone(append(d.present, at)) }

// takeRepeat reports whether a message was done in a former session, and forgets those that cannot come any more.
func (d *doneLog) takeRepeat(at uint64) bool {
	if i := slices.Index(d.former, at); i >= 0 {
		d.former = slices.Delete(d.former, i, i+1)
		return true
	}
	if len(d.former) > 0 && at > slices.Max(d.former) {
		d.former = nil
	}
	return false
}

// round stands for the stored messages after one reset frame. Those that the handler has not got when it is over come
// again in a later round, or go to the next holder.
type round struct {
	s      *session
	number uint32
	over   atomic.Bool
	permit permit
}

// syncUnread implements handover.Session.Sync.
func (c *Client) syncUnread(maxAge time.Duration, maxAttempts int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	u := &unread{maxAge: maxAge, maxAttempts: maxAttempts}
	c.unread.Store(u)
	if c.cur != nil { // otherwise the id is lost already
		u.syncLocked(c.cur)
	}
}

// syncLocked asks a session for the unread messages. An id has a further session after its guest has changed its node.
func (u *unread) syncLocked(s *session) {
	if u == nil {
		return
	}
	if u.begin(nil); u.onlyJobs {
		return
	}
	s.c.counter++
	s.out.append(&wire.Frame{Type: wire.TypeSync, ID: s.c.counter, Handover: handover.Work, Limit: uint32(u.maxAttempts)})
	s.kickLocked()
}

// beginJobRound takes a reset frame for which the id has not asked.
func (s *session) beginJobRound(number uint32) {
	s.c.unread.CompareAndSwap(nil, &unread{onlyJobs: true})
	s.c.unread.Load().begin(&round{s: s, number: number})
}

// begin ends the present round. next may be nil.
func (u *unread) begin(next *round) {
	if former := u.round.Swap(next); former != nil {
		former.over.Store(true)
	}
}

// admits reports whether a message that has arrived goes into the inbox, and notes its round.
func (u *unread) admits(m *Message, isJob bool) bool {
	if u == nil || m.At == 0 || u.onlyJobs && !isJob {
		return true
	}
	m.round = u.round.Load()
	return m.round != nil && !m.round.over.Load()
}

// handleStored is handleHeld for a stored message.
func (c *Client) handleStored(m *Message) {
	if c.unread.Load() == nil && !c.mayBegin() { // this waits for Kind.Open, which may bring a sync
		return
	}
	u, r := c.unread.Load(), m.round
	switch {
	case u == nil, u.onlyJobs && r == nil:
		if c.handleHeld(m) && !m.refused() {
			c.reportHandled(m)
		}
		return
	case r == nil || r.over.Load():
		return
	case c.cfg.Holder.Leaves() || !c.mayBegin():
		r.over.Store(true)
		return
	}
	u.done.enter(r.s)
	u.unflushed.Store(true)
	code, attempt := r.begin(m)
	switch code {
	case wire.OK:
		m.Attempt = attempt
		u.attempt(m)
	case wire.Gone:
		c.noteHandler(m, handover.Skipped)
	case wire.None: // the node may yet count this as an attempt
		r.end(m, wire.Frame{Code: wire.Unavailable})
		fallthrough
	default:
		r.over.Store(true)
	}
}

// reportHandled lets the sender of a direct message see that it is done. That is left to the read marks if the id stands for a
// person or a device.
func (c *Client) reportHandled(m *Message) {
	link, sender := c.cfg.Holder, userOf(m.From)
	if link.Public || link.HidesSender || m.Kind == wire.ToGroup || m.Recalled || sender == userOf(c.cfg.Client) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.cur; s != nil && s.handsOver {
		s.out.append(&wire.Frame{Type: wire.TypePing, Handover: handover.Handled, At: m.At, To: sender, Seq: m.Seq})
		s.kickLocked()
	}
}

// attempt calls the handler, and reports the outcome also after a runtime.Goexit.
func (u *unread) attempt(m *Message) {
	c, done, expired, began := m.via, false, false, clock.Now()
	defer func() {
		switch {
		case m.refused():
			m.round.end(m, failureStep(*c.dispatched.why.Load(), c.handlerContext().Err() != nil))
		case expired:
			m.round.end(m, wire.Frame{Claim: wire.MessageExpired})
		case done:
			u.done.add(m.At)
			m.round.end(m, wire.Frame{AgeMS: uint32(min(clock.Now()-began, handover.MaxPause).Milliseconds())})
		default:
			m.round.end(m, wire.Frame{Code: wire.Unavailable})
		}
	}()
	done = u.done.takeRepeat(m.At)
	if expired = !done && u.maxAge > 0 && m.Age() > u.maxAge; done || expired {
		c.noteHandler(m, handover.Skipped)
		return
	}
	done = c.handleHeld(m)
}

// ask sends a step and waits for its result. The code is None if the session or ctx has ended first.
func (r *round) ask(ctx context.Context, step wire.Frame) (_ wire.Code, attempt int) {
	type answer struct {
		code    wire.Code
		attempt int
	}
	answered := make(chan answer, 1)
	sent := r.send(&step, func(result *wire.Frame) {
		if result == nil {
			answered <- answer{}
		} else {
			answered <- answer{result.Code, int(result.Count)}
		}
	})
	if !sent {
		return wire.None, 0
	}
	select {
	case a := <-answered:
		return a.code, a.attempt
	case <-ctx.Done():
	case <-r.s.c.closing:
	}
	return wire.None, 0
}

// end sends the step End, with the fields of a handover.Ending.
func (r *round) end(m *Message, step wire.Frame) {
	step.Handover, step.At = handover.End, m.At
	r.send(&step, nil)
}

// send gives a step to the node, by a call if that is possible: see calls.go. done is nil for a step without a result.
// send returns false if the round's session has ended, or if the step lacks its permit.
func (r *round) send(step *wire.Frame, done func(result *wire.Frame)) bool {
	s, c := r.s, r.s.c
	step.Type = wire.TypePing
	c.calling.Lock()
	defer c.calling.Unlock()
	c.mu.Lock()
	if c.cur != s || c.ended != nil {
		c.mu.Unlock()
		return false
	}
	if done != nil {
		c.counter++
		step.ID, c.controls[c.counter] = c.counter, done
	}
	if !r.permit.admit(step) {
		c.mu.Unlock()
		return false
	}
	var node slotmux.Session
	if c.callsNode.Load() && !s.dead && s.out.bytes == 0 {
		node = s.slot.BeginSend()
	}
	if node == nil {
		s.out.append(step)
		s.kickLocked()
		c.mu.Unlock()
		return true
	}
	c.mu.Unlock() // the node may answer at once
	withCopy(step, node.Send)
	return true
}

// TakeGrant implements slotmux.Sender.
func (s *session) TakeGrant(id uint64, attempt int) bool {
	c := s.c
	c.mu.Lock()
	defer c.mu.Unlock()
	done := c.controls[id]
	if done == nil || c.cur != s {
		return false
	}
	delete(c.controls, id)
	withCopy(&wire.Frame{Code: wire.OK, Count: uint32(attempt)}, done)
	return true
}

// withCopy lets f stay on its caller's stack.
func withCopy(f *wire.Frame, use func(*wire.Frame)) {
	given := calledFrames.Get().(*wire.Frame)
	*given = *f
	use(given)
	*given = wire.Frame{}
	calledFrames.Put(given)
}

// flush returns when the store has the outcomes of the messages so far.
func (u *unread) flush(ctx context.Context) {
	if u == nil {
		return
	}
	if r := u.round.Load(); r != nil && u.unflushed.Swap(false) {
		if code, _ := r.ask(ctx, wire.Frame{Handover: handover.Flush}); code != wire.OK {
			u.unflushed.Store(true)
		}
	}
}

// Now returns the cluster's time for an id of package hold, so a wrong clock of the program's machine does not matter. For other
// clients it returns their own time. It is never before Due.
func (m Message) Now() time.Time {
	if now := m.estimateNow(); now.After(m.Due) {
		return now
	}
	return m.Due
}

// estimateNow lags by the time that the last pong has taken.
func (m *Message) estimateNow() time.Time {
	if m.via != nil {
		if h := m.via.cfg.Holder; h != nil && h.Skip != nil { // the next pong would bring a test's time too late
			return time.Now().Add(h.Skip.Total())
		}
		if slot := m.via.in.slot.Load(); slot != nil {
			return slot.ClusterTime()
		}
	}
	return time.Now()
}

// Age returns the time since the cluster stored the message, by Now, or 0 for a live one.
func (m Message) Age() time.Duration {
	if m.Time.IsZero() {
		return 0
	}
	return max(m.Now().Sub(m.Time), 0)
}
