package client

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// This file has what a held id does with the messages that wait for its handler. If it gives up the id first, a
// request fails, and any other live message goes back to the node, which forwards it to the next holder.
//
// The sender of a message that is neither has been told delivered, so the holder owes it a call of the handler. A move
// gives these messages its whole time, because there may be no next holder.

var errNotBegun = &Fault{wire.FaultDropped, "the id has moved or failed before it began this request"}

func (m *Message) awaitsHandler() bool { return m.deadline != 0 || m.c != nil }
func (m *Message) isOwed() bool        { return m.At == 0 && !m.awaitsHandler() }

// returnWaiting implements handover.Session.Return.
func (c *Client) returnWaiting() <-chan struct{} {
	c.in.returning.Store(true)
	if slot := c.in.slot.Load(); slot != nil {
		slot.Throttle(func() bool { return false }) // what the node still has follows the id
	}
	waiting := c.in.remove(-1, c.isReturnable)
	results := make(chan struct{}, len(waiting))
	for _, m := range waiting {
		c.noteHandler(&m, handover.Skipped)
		c.returnMessage(&m, func() { results <- struct{}{} })
	}
	told := make(chan struct{})
	go func() {
		defer close(told)
		for range waiting {
			<-results
		}
	}()
	return told
}

func (c *Client) isReturnable(m *Message) bool {
	return m.awaitsHandler() || m.At == 0 && c.nodeTakesReturns.Load()
}

// returnMessage gives back a message that isReturnable. It calls done when nothing has to be waited for any more.
func (c *Client) returnMessage(m *Message, done func()) {
	if m.deadline == 0 && m.At == 0 && c.nodeTakesReturns.Load() {
		c.writeReturn(m)
		done()
		return
	}
	f := faultFrame(m.From, m.ID, errNotBegun)
	if _, err := c.enqueue(&f, c.cfg.Timeout, func(Result) { done() }, nil); err != nil {
		done() // the session has ended, and the node reports that
	}
}

// writeReturn needs no limit of its own, because the message has just left the inbox.
func (c *Client) writeReturn(m *Message) {
	to := m.Group
	if m.Kind == wire.ToPrefix {
		to = c.cfg.Client // a prefix of itself; handlers never see the sender's
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.cur; s != nil {
		s.out.append(&wire.Frame{
			Type: wire.TypeDeliver, From: m.From, Instance: m.ID.Instance, ID: m.ID.Counter, Epoch: m.Epoch,
			Kind: m.Kind, To: to, Payload: m.Payload, Trace: m.Trace,
		})
		s.kickLocked()
	}
}

func faultFrame(to string, request wire.MessageID, fault *Fault) wire.Frame {
	return wire.Frame{
		To: to, Ack: wire.AckOwner, Re: request.Counter, ReInstance: request.Instance, Fault: fault.Code, Payload: []byte(fault.Text),
	}
}

// owed implements handover.Session.Owed.
func (q *inbox) owed() (waiting int, begun uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for b := q.first; b != nil; b = b.next {
		for i := b.from; i < b.to; i++ {
			if b.m[i].isOwed() {
				waiting++
			}
		}
	}
	return waiting, q.owedBegun
}

// takeOneLocked returns a block with only the oldest message, or nil. The others stay where remove finds them.
func (q *inbox) takeOneLocked() *block {
	b := q.first
	if b == nil {
		return nil
	}
	if b.m[b.from].isOwed() {
		q.owedBegun++
	}
	if b.to-b.from == 1 {
		q.unlinkFirstLocked()
		return b
	}
	one := blocks.Get().(*block)
	one.m[0], one.to = b.m[b.from], 1
	b.m[b.from] = Message{}
	b.from++
	return one
}

// remove takes the waiting messages that match out of a transient inbox. It stops after limit of them, unless that
// is negative.
func (q *inbox) remove(limit int, matches func(*Message) bool) (removed []Message) {
	q.mu.Lock()
	var previous *block
	link := &q.first
	for b := *link; b != nil && len(removed) != limit; b = *link {
		b.to = b.from + len(slices.DeleteFunc(b.m[b.from:b.to], func(m Message) bool {
			match := len(removed) != limit && matches(&m)
			if match {
				removed = append(removed, m)
			}
			return match
		}))
		if b.to > b.from {
			previous, link = b, &b.next
		} else if *link = b.next; b == q.last {
			q.last = previous
		}
	}
	q.mu.Unlock()
	for i := range removed {
		q.taken(&removed[i])
	}
	return removed
}
