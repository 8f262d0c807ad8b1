package client

import (
	"sync"
	"time"

	"imroute/mesh/wire"
)

// A held id whose node is in the same process passes live direct messages and their results by calls, in place of
// frames. Package gateway explains that in calls.go.

// calledFrames have the copy that the node gets, so that the sender's frame can stay on its stack.
var calledFrames = sync.Pool{New: func() any { return new(wire.Frame) }}

// sendByCall is enqueue on which the sender's goroutine takes the message up to its lane. It returns false if the
// message must take the connection, which also reports all errors.
func (c *Client) sendByCall(f *wire.Frame, timeout time.Duration, done func(Result), a *asking) (id wire.MessageID, sent bool) {
	c.calling.Lock() // without it, a second sender would find the node busy, and all later ones would queue after that
	defer c.calling.Unlock()
	c.mu.Lock()
	s := c.cur
	if s == nil || s.dead || s.out.bytes > 0 || c.checkSendLocked(f) != nil {
		c.mu.Unlock()
		return id, false
	}
	node := s.slot.BeginSend()
	if node == nil {
		c.mu.Unlock()
		return id, false
	}
	id = c.beginSendLocked(f, timeout, done, a)
	c.mu.Unlock() // the node may give a result or a message to this Client

	given := calledFrames.Get().(*wire.Frame)
	*given = *f
	given.TimeoutMS = nodeTimeoutMS(int64(timeout))
	node.Send(given)
	*given = wire.Frame{}
	calledFrames.Put(given)
	return id, true
}

// TakeResult implements slotmux.Sender. It takes only the results of live messages, and none once a result may call the
// application.
func (s *session) TakeResult(counter uint64, code wire.Code, node string) bool {
	c := s.c
	c.mu.Lock()
	p := c.inFlight.byID[counter]
	if p == nil || p.keep || code == wire.OK && !p.isAnswer || c.callsBack.Load() {
		c.mu.Unlock()
		return false
	}
	c.inFlight.unlink(p)
	c.freedLocked()
	c.mu.Unlock()
	c.finish(p, Result{Code: code, Owner: node})
	return true
}
