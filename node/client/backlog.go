package client

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// This file has what a held id does with the messages that wait for its handler. They are of two kinds. The sender
// of a request, or of a message with ack client, still waits for the handler, so such a message can be returned.
// The sender of any other live message has been told delivered, so the holder owes it a call of the handler.

var errNotBegun = &Fault{wire.FaultDropped, "the id has moved or failed before it began this request"}

func (m *Message) awaitsHandler() bool { return m.deadline != 0 || m.c != nil }
func (m *Message) isOwed() bool        { return m.At == 0 && !m.awaitsHandler() }

// returnWaiting implements handover.Session.Return.
func (c *Client) returnWaiting() <-chan struct{} {
	c.in.returning.Store(true)
	if slot := c.in.slot.Load(); slot != nil {
		slot.Throttle(func() bool { return false }) // what the node still has follows the id
	}
	waiting := c.in.remove(-1, (*Message).awaitsHandler)
	results := make(chan struct{}, len(waiting))
	for _, m := range waiting {
		c.noteHandler(&m, handover.Skipped)
		f := faultFrame(m.From, m.ID, errNotBegun)
		if _, err := c.enqueue(&f, c.cfg.Timeout, func(Result) { results <- struct{}{} }, nil); err != nil {
			results <- struct{}{} // the session has ended, and the node reports that
		}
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
