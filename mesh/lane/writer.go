package lane

import (
	"runtime"
	"time"
)

const (
	// scratchBytes is the size up to which pieces are copied into one write.
	scratchBytes = 16 << 10
	// directBytes is the largest record that a sender writes itself. It fits into a packet with an
	// ack.
	directBytes = 1000
	// directPause is the silence that must precede a direct write. Frequent messages are better
	// gathered.
	directPause = 100 * time.Microsecond
)

// tryStream is a Stream that can write without waiting. TryWriteAll writes all of p, or nothing and
// returns an error.
type tryStream interface{ TryWriteAll(p []byte) error }

// wanted reports whether the peer lacks an ack.
func (t *taken) wanted() bool { return t.message > t.ackedMessage || t.status > t.ackedStatus }

// armLocked starts the timer of a delayed ack. An ack that is sent earlier does not stop the timer,
// because an idle timer event costs less.
func (a *attachment) armLocked() {
	if t := &a.s.taken; !t.armed {
		t.armed = true
		a.timer.Reset(ackDelay)
	}
}

// queuedLocked has a new record of n bytes written: directly if possible, otherwise by the writer.
// A single message is written by its sender, because waking the writer costs more than the write.
func (s *Session) queuedLocked(n int) {
	if a := s.idleWriter; s.idle && (a == nil || a.try == nil || n > directBytes || !a.tryDirectLocked()) {
		s.wakeLocked()
	}
}

// tryDirectLocked does the next round of an idle writer. It returns false if the writer must be
// woken.
func (a *attachment) tryDirectLocked() bool {
	s := a.s
	now := time.Now()
	if now.Sub(s.lastWrite) < directPause {
		return false
	}
	select {
	case <-a.done: // a stopped stream takes no more bytes
		return false
	default:
	}
	s.lastWrite = now
	if s.statuses.pending() {
		a.takeLocked(&s.statuses)
	}
	a.ackLocked()
	if s.msgs.pending() && a.clockLocked() {
		a.takeLocked(&s.msgs)
	}
	if err := a.try.TryWriteAll(a.scratch); err != nil {
		a.rest = true // the writer waits for room, or gets the error
		return false
	}
	a.scratch = a.scratch[:0]
	return true
}

// write is the writer of a stream. It writes statuses first, then the ack that they allow, then
// messages.
func (a *attachment) write(resume []byte) error {
	// The peer learns this node's clock now. Otherwise a first message that waits in the network
	// would look fresh.
	resume = appendNumbers(resume, kindClock, uint64(a.s.millis()))
	if _, err := a.stream.Write(resume); err != nil {
		return err
	}
	a.scratch = make([]byte, 0, scratchBytes)
	defer a.endDirect()
	for {
		first, mid, last, ok := a.gather()
		if !ok {
			return nil
		}
		for _, b := range [...][]byte{first.b, mid, last.b} {
			if len(b) == 0 {
				continue
			}
			if _, err := a.stream.Write(b); err != nil {
				a.release(first.c, last.c)
				return err
			}
		}
		a.release(first.c, last.c)
		a.scratch = a.scratch[:0]
	}
}

// endDirect ends direct writes over this stream.
func (a *attachment) endDirect() {
	a.s.mu.Lock()
	defer a.s.mu.Unlock()
	if a.s.idleWriter == a {
		a.s.idleWriter = nil
	}
}

// piece is unsent bytes of a busy chunk.
type piece struct {
	c *chunk
	b []byte
}

// gather waits for something to write. It returns, in this order: statuses that are too many to
// copy, the copied bytes (statuses, ack, messages), and messages that are too many to copy. ok is
// false after stop.
func (a *attachment) gather() (first piece, mid []byte, last piece, ok bool) {
	s := a.s
	for {
		s.mu.Lock()
		if a.rest { // bytes of tryDirectLocked go first
			a.rest = false
			s.mu.Unlock()
			return first, a.scratch, last, true
		}
		if s.statuses.pending() {
			first = a.takeLocked(&s.statuses)
		}
		if len(a.scratch) > 0 || first.c != nil || s.msgs.pending() || s.taken.due {
			a.ackLocked()
		}
		if s.msgs.pending() && a.clockLocked() {
			last = a.takeLocked(&s.msgs)
		}
		if len(a.scratch) > 0 || first.c != nil || last.c != nil {
			s.mu.Unlock()
			return first, a.scratch, last, true
		}
		s.idle, s.idleWriter, s.lastWrite = true, a, time.Now()
		if s.taken.wanted() {
			a.armLocked()
		}
		s.mu.Unlock()
		select {
		case <-s.wake:
			runtime.Gosched() // other senders may add their records to the same packet
		case <-a.timer.C:
			a.timerFired()
		case <-a.done:
			return first, nil, last, false
		}
	}
}

// takeLocked takes the next bytes of a log. It copies them into scratch if there is room.
func (a *attachment) takeLocked(l *sendLog) piece {
	c, b := l.take()
	if len(a.scratch)+len(b) <= cap(a.scratch) {
		a.scratch = append(a.scratch, b...)
		return piece{}
	}
	c.busy = true
	return piece{c, b}
}

// release ends the use of chunks that takeLocked returned.
func (a *attachment) release(chunks ...*chunk) {
	s := a.s
	if chunks[0] == nil && chunks[1] == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range chunks {
		if c != nil {
			c.busy = false
		}
	}
	s.statuses.trim()
	s.msgs.trim()
}

func (a *attachment) timerFired() {
	s := a.s
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken.armed = false
	s.taken.due = s.taken.wanted()
	if !s.idle { // wakeLocked came at the same moment: take its token
		<-s.wake
	}
	s.idle = false
}

// ackLocked appends an ack to scratch, if there is news. An ack must follow the refusals that it
// covers. If new refusals keep coming, the ack covers only the messages that were taken when the
// wait began.
func (a *attachment) ackLocked() {
	s := a.s
	t := &s.taken
	if !t.wanted() {
		t.due = false
		return
	}
	message := t.ackedMessage
	switch sent := s.statuses.sent; {
	case sent >= s.nack:
		message, t.held = t.message, false
	case !t.held:
		t.held, t.heldMessage, t.heldNack = true, t.message, s.nack
	case sent >= t.heldNack:
		message, t.held = t.heldMessage, false
	}
	if message == t.ackedMessage && t.status == t.ackedStatus {
		return // statuses are pending, so the writer comes back at once
	}
	if cap(a.scratch)-len(a.scratch) < headBytes+pairBytes {
		return // bytes are being written, so the writer comes back at once
	}
	a.scratch = appendNumbers(a.scratch, kindAck, message, t.status)
	t.ackedMessage, t.ackedStatus, t.bytes, t.due = message, t.status, 0, false
}
