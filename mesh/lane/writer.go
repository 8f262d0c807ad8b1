package lane

import "runtime"

// scratchBytes is the size up to which pieces are copied into one write.
const scratchBytes = 16 << 10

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
		s.leadLocked()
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
		s.idle, s.idleWriter, s.idleBytes = true, a, 0
		s.cfg.Group.noteWrite()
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
