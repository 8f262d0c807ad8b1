package gateway

import (
	"math"
	"net"
	"sync"
	"time"

	"imroute/node/work"
)

// The connection's writer is also the writer of each slot. It takes one chunk of answers and one of messages from
// each slot in turn, copies them into a batch with the slots' numbers, and writes that. Messages are reported
// only afterwards, by the same steps and checks of the lease as in any session.
//
// A write cannot be interrupted for one slot, and a holder that does not read must not delay a fence. So a closing
// slot waits for its batch only briefly, and then reports the messages in it as unknown. They may still arrive,
// like bytes in the kernel's buffer, but only ahead of the slot's kick.

// abandonAfter is how long a closing slot waits for the write of its messages.
const abandonAfter = 250 * time.Millisecond

// inFlight has a slot's messages in the batch.
type inFlight struct {
	mu       sync.Mutex // held while they are taken or reported; precedes Session.mu
	messages *chunk     // nil: there are none
	first    int        // their index in the batch
	done     <-chan struct{}
}

// wakeLocked is Session.wakeLocked for a slot. Session.writing then says that the slot waits for its turn.
func (sl *slot) wakeLocked() {
	s, own := sl.s, sl.c.own
	switch {
	case sl.finishing:
	case s.closing:
		sl.finishing = true
		s.g.wg.Go(sl.finish) // safe: the slot counts until it is fenced
	case !s.writing && (!s.ctl.empty() || s.deliverableLocked() && sl.hasCreditLocked()):
		s.writing = true
		own.mu.Lock()
		defer own.mu.Unlock()
		if !own.closing {
			sl.c.ready = append(sl.c.ready, sl)
			own.wakeLocked()
		}
	}
}

// finish is the slot's last writer.
func (sl *slot) finish() {
	sl.inFlight.mu.Lock()
	done := sl.inFlight.done
	sl.inFlight.mu.Unlock()
	if done != nil {
		select {
		case <-done:
		case <-time.After(abandonAfter):
			sl.report(math.MaxInt, net.ErrClosed)
		}
	}
	sl.s.finish()
}

// hasFramesLocked reports whether the writer has work for slots. Only the writer may call it, or anybody while
// there is none.
func (c *carrier) hasFramesLocked() bool {
	return c != nil && (len(c.turn) > 0 || len(c.ready) > 0 || !c.last.empty())
}

// writeBatch writes one batch, if there is anything to write.
func (c *carrier) writeBatch() {
	own := c.own
	own.mu.Lock()
	if own.closing || !c.hasFramesLocked() || !own.welcomed && !own.ctl.empty() { // welcome goes first
		own.mu.Unlock()
		return
	}
	own.welcomed = true
	last := c.last.take()
	if last != nil {
		c.last.cost -= last.cost()
		c.answerBytes.Add(-int64(last.cost()))
		c.lastTaken++
	}
	if len(c.turn) == 0 {
		c.beginRoundLocked()
	}
	deaf := own.deaf
	own.mu.Unlock()

	batch, done := newChunk(2*largeChunk), make(chan struct{})
	if last != nil {
		batch.buf, batch.items = append(batch.buf, last.buf...), append(batch.items, last.items...)
		last.release()
	}
	for full := len(batch.buf) + largeChunk/2; len(c.turn) > 0 && len(batch.buf) < full; {
		c.turn[0].addTo(batch, done, deaf)
		c.turn[0], c.turn = nil, c.turn[1:]
	}
	touched, err := c.write(batch)
	for _, sl := range c.inBatch {
		sl.report(touched, err)
	}
	close(done)
	clear(c.inBatch)
	c.inBatch = c.inBatch[:0]
	batch.release()
	work.Wake(c.wrote)
	own.writeFailed(err)
}

// beginRoundLocked gives the slots that are ready their turn. One that is newer than some frame in last waits for
// that frame, which may be for the former slot with its number. So a flood of errors holds up only new slots.
func (c *carrier) beginRoundLocked() {
	ready := c.ready
	c.turn, c.ready = ready[:0], nil
	for _, sl := range ready {
		if sl.follows <= c.lastTaken {
			c.turn = append(c.turn, sl)
		} else {
			c.ready = append(c.ready, sl)
		}
	}
}

func (c *carrier) write(batch *chunk) (touched int, err error) {
	own := c.own
	what, left := answers, time.Duration(0)
	if len(c.inBatch) > 0 { // if the lease has ended meanwhile, the write begins after its deadline, and waits
		what, left = messages, max(own.g.cfg.Backend.LeaseLeft(), time.Nanosecond)
	}
	own.mu.Lock()
	if own.closing {
		own.mu.Unlock()
		return 0, net.ErrClosed
	}
	own.beginWriteLocked(batch, what, left)
	own.mu.Unlock()
	touched, err = own.conn.write(batch)
	own.mu.Lock()
	own.sending = nothing
	own.mu.Unlock()
	return touched, err
}

// addTo is the slot's turn. done is closed when the batch has been reported. A deaf connection takes no messages.
func (sl *slot) addTo(batch *chunk, done <-chan struct{}, deaf bool) {
	s, flight := sl.s, &sl.inFlight
	flight.mu.Lock()
	defer flight.mu.Unlock()
	start := len(batch.buf)
	if c := s.takeAnswers(math.MaxInt); c != nil {
		sl.copy(c, batch)
		s.answered(c, len(c.items), nil)
	}
	s.mu.Lock()
	s.deaf = deaf
	deliverable := s.deliverableLocked() && (s.welcomed || s.ctl.empty())
	s.welcomed = s.welcomed || deliverable
	s.mu.Unlock()
	if deliverable {
		c, leased := s.takeMessages(math.MaxInt)
		if !leased {
			s.park()
		}
		if c != nil {
			flight.messages, flight.first, flight.done = c, len(batch.items), done
			sl.copy(c, batch)
			sl.c.inBatch = append(sl.c.inBatch, sl)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if sl.c.program != nil {
		sl.credit -= int64(len(batch.buf) - start)
	}
	s.writing = false
	sl.wakeLocked()
}

// copy appends frames to another chunk, each with the slot's number.
func (sl *slot) copy(from, to *chunk) {
	start := 0
	for _, it := range from.items { // a chunk with a tail has only one
		to.buf = sl.c.codec.AppendInSlot(to.buf, sl.number, from.buf[start:it.end], from.tail)
		to.add(item{end: len(to.buf)})
		start = it.end
	}
}

// addLastLocked queues the answers of a slot that has ended.
func (c *carrier) addLastLocked(sl *slot, answers *chunk) {
	const mostAdded = len(`,"slot":4294967295`)
	to := c.last.room(len(answers.buf) + mostAdded*len(answers.items))
	before := to.cost()
	sl.copy(answers, to)
	c.last.cost += to.cost() - before
	c.answerBytes.Add(int64(to.cost() - before))
}

// report gives the outcomes of the slot's messages in the batch, unless that has been done. The first `touched`
// frames of the batch may have left.
func (sl *slot) report(touched int, err error) {
	flight := &sl.inFlight
	flight.mu.Lock()
	defer flight.mu.Unlock()
	if c := flight.messages; c != nil {
		sl.s.written(c, min(max(touched-flight.first, 0), len(c.items)), err)
		flight.messages, flight.done = nil, nil
	}
}

// countAnswersLocked follows each change of the slot's queue of answers.
func (sl *slot) countAnswersLocked() {
	sl.c.answerBytes.Add(int64(sl.s.ctl.cost - sl.answerBytes))
	sl.answerBytes = sl.s.ctl.cost
}

// hasRoomLocked reports whether the connection has room for another message of this slot. Slow slots can fill
// only half of it, so the others still get theirs.
func (sl *slot) hasRoomLocked(o *offer) bool {
	used, queued := sl.c.messageBytes.Load(), sl.s.dlv.cost
	switch {
	case sl.c.program != nil, used < mostMessageBytes/2, used < mostMessageBytes && queued < shortMessageQueue:
		return true
	case o.stored && queued > 0:
		o.size = sl.s.g.cfg.queueBytes // so that Drained waits for an empty queue
	}
	return o.stored && queued == 0 // its sender could not wait for anything
}

// countMessageLocked notes a message that has been accepted. One that many slots share counts once.
func (sl *slot) countMessageLocked(o *offer) {
	size := itemCost
	if o.shared == nil || sl.c.lastShared.Swap(o.shared) != o.shared {
		size += o.size
	}
	sl.messageBytes += size
	sl.c.messageBytes.Add(int64(size))
}

// uncountMessagesLocked follows when the slot's queue of messages has become shorter.
func (sl *slot) uncountMessagesLocked() {
	if gone := sl.messageBytes - sl.s.dlv.cost; gone > 0 {
		sl.messageBytes -= gone
		sl.c.messageBytes.Add(-int64(gone))
	}
}
