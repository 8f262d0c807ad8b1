package client

import (
	"errors"
	"time"

	"imroute/node/internal/transport/handover"
)

// answerGrace is the most by which a caller's time-out outlasts the deadline that it names: see appendSendLocked.
const answerGrace = 250 * time.Millisecond

// Deadline returns the time by which the answer to a request should be on its way. ok is false for other
// messages.
func (m Message) Deadline() (deadline time.Time, ok bool) {
	if m.deadline == 0 {
		return time.Time{}, false
	}
	return m.via.base.Add(time.Duration(m.deadline)), true
}

var errPanicked = errors.New("the handler panicked")

// handleHeld calls OnMessage for an id of package hold, and reports whether it has returned.
func (c *Client) handleHeld(m *Message) (handled bool) {
	step := handover.Skipped
	defer func() { c.noteHandler(m, step) }()
	if c.cfg.Holder.SharesWrites.Load() && (m.deadline == 0 || m.At != 0) { // it counts as done when its handler returns
		_ = c.awaitWrites() // after an error, no handler may begin
	}
	if m.Attempt > 0 && c.cfg.Holder.Leaves() { // a move may have become due while the node granted the attempt
		return false
	}
	if !c.cfg.Holder.MayBegin() || c.in.returning.Load() && c.isReturnable(m) {
		if c.isReturnable(m) {
			c.returnMessage(m, func() {})
		}
		return false
	}
	if m.deadline != 0 && c.now() > m.deadline+int64(answerGrace) { // its caller has left
		return false
	}
	defer func() {
		if handled {
			return
		}
		value := recover()
		c.dispatched.refuse(m.turn, errPanicked)
		if m.deadline != 0 {
			m.ReplyFault(&Fault{FaultInternal, "the handler failed"})
		}
		c.cfg.Holder.Panicked(value)
	}()
	c.noteHandler(m, handover.Began)
	step = handover.Panicked
	c.cfg.OnMessage(*m)
	step = m.returnStep()
	return true
}
