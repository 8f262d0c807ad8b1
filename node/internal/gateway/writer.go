package gateway

import (
	"errors"
	"net"
	"os"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport"
)

// This file has the steps of a writer that all outputs share: it takes a chunk while the lease holds, reports its
// messages after the write, and in the end fences the session.

// writerState says who writes to a session's client. Session.mu guards it.
//
// Invariant: a session has at most one writer, which is whoever has set writing. Once the session is closing, writing
// stays set, so the writer of that moment is the last one, and only it fences the session. That is why no byte of a
// message can leave after the fence.
type writerState struct {
	writing     bool
	sending     load            // of a write that has its deadline and has not ended
	welcomed    bool            // the writer has written welcome
	parked      bool            // deliver frames wait for the lease
	writeClosed bool            // see closeWrite
	heldBy      *ownership.Cork // the last one that will call Uncork
}

// hasAnswersLocked reports whether the writer has work that does not depend on the session's own messages.
func (s *Session) hasAnswersLocked() bool { return !s.ctl.empty() || s.carrier.hasFramesLocked() }

func (s *Session) deliverableLocked() bool {
	return s.phase == open && !s.parked && !s.writeClosed && s.deferredEnd == nil && s.out.hasMessagesLocked()
}

// takeAnswers begins the write of a chunk of control frames. It returns nil if there is none, or if more
// than `most` bytes wait.
func (s *Session) takeAnswers(most int) *chunk {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing || s.ctl.empty() || s.ctl.cost > most {
		return nil
	}
	c := s.ctl.take()
	s.sending = answers
	s.out.beginWriteLocked(c, 0)
	return c
}

// answered ends the write of a chunk of control frames.
func (s *Session) answered(c *chunk, touched int, err error) {
	s.mu.Lock()
	s.sending = nothing
	s.ctl.cost -= c.cost()
	if err != nil && touched == 0 && !s.writeClosed {
		s.keepAnswers(c, len(c.items))
	}
	s.crowdedLocked()
	s.mu.Unlock()
	c.release()
}

// takeMessages begins the write of a chunk of deliver frames, if the lease holds. It returns nil if there is none,
// or if more than `most` bytes wait.
func (s *Session) takeMessages(most int) (c *chunk, leased bool) {
	checked := s.g.cfg.Journal.Now()
	left := s.g.cfg.Backend.LeaseLeft()
	if left <= 0 {
		return nil, false
	}
	s.mu.Lock()
	var due []receipt
	if !s.closing && s.ctl.cost+s.dlv.cost <= most {
		c, due = s.out.takeLocked()
	}
	if c == nil {
		s.mu.Unlock()
		return nil, true
	}
	for i := range c.items {
		if p := c.items[i].p; p != nil {
			s.outcomes.taken(p)
		}
	}
	epoch := s.epoch
	s.sending = messages
	s.replay.inWrite.add(c)
	s.out.beginWriteLocked(c, left) // under the lock, so that it cannot undo the interrupt of Close
	s.mu.Unlock()
	sendReceipts(due)

	s.out.encode(c, epoch)
	s.journalWrite(c, checked)
	return c, true
}

// written reports the messages of a chunk after the attempt to write it. The first `touched`
// messages may have left in part or whole.
func (s *Session) written(c *chunk, touched int, err error) {
	owner := wire.Unknown
	checked := s.g.cfg.Journal.Now()
	if err == nil && s.g.cfg.Backend.LeaseLeft() > 0 {
		owner = wire.Delivered
		s.journalTold(c, checked)
	}
	var one [1]receipt // on the stack, for a lone message
	due := one[:0]
	s.mu.Lock()
	for i, it := range c.items {
		s.traceWritten(&it, err)
		switch {
		case it.p == nil:
		case err != nil && i >= touched:
			due = s.resolveLocked(it.p, wire.NotOwner, due)
		case it.p.confirm == transport.WhenRead: // its receipt or the end of the session decides
		case err != nil || it.p.confirm == transport.WhenWritten: // a broken connection brings no acknowledgement
			due = s.resolveLocked(it.p, owner, due)
		}
	}
	if err != nil {
		s.keepUnwrittenLocked(c)
	}
	if err != nil && touched == 0 && !s.writeClosed {
		s.keepAnswers(c, c.answers)
	}
	s.sending = nothing
	s.replay.inWrite = inWrite{}
	s.dlv.cost -= c.cost()
	s.replay.shrink(s.replay.backlog - s.replay.bytesIn(c))
	s.giveBackLocked()
	s.mu.Unlock()
	if err != nil {
		s.g.st.drop(DropClosed, len(c.items)-touched)
	}
	c.release()
	sendReceipts(due)
}

// park holds deliver frames back until the lease holds again: see Gateway.Wake. It returns false
// when this writer has ended.
func (s *Session) park() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return true
	}
	s.parked = true
	s.g.parked.Store(true) // last, so that the next tick finds the session
	s.writing = s.hasAnswersLocked()
	return s.writing
}

// unpark writes the deliver frames that park held back.
func (s *Session) unpark() {
	s.mu.Lock()
	s.parked = false
	s.out.wakeLocked()
	s.mu.Unlock()
}

func (s *Session) writeFailed(err error) {
	switch {
	case err == nil, s.closeWrite(err):
	case errors.Is(err, os.ErrDeadlineExceeded) && s.g.cfg.Backend.LeaseLeft() <= 0:
		s.Close(wire.LeaseLost, "the lease ended during a write")
	case errors.Is(err, os.ErrDeadlineExceeded):
		s.Close(wire.SlowReader, "nothing was read for too long") // unless Close interrupted
	default:
		s.Close(wire.ConnectionLost, err.Error())
	}
}

// finish is the last act of the last writer. It reports what was not written, and marks the
// session as fenced.
func (s *Session) finish() {
	dropped := 0
	s.mu.Lock()
	returned, due := s.takeReturnedLocked(nil)
	for _, c := range s.dlv.chunks {
		dropped += len(c.items)
		s.keepUnwrittenLocked(c)
		for _, it := range c.items {
			if it.p != nil {
				due = s.resolveLocked(it.p, wire.NotOwner, due)
			}
			s.traceWritten(&it, net.ErrClosed)
		}
		c.release()
	}
	due = s.out.dropLocked(due)
	for _, p := range s.outcomes.unacked { // the others were written
		code := wire.Unknown
		if p.returned {
			code = wire.NotOwner
		}
		due = s.resolveLocked(p, code, due)
	}
	due = s.abandonUnconfirmedLocked(due)
	list := s.listLocked()
	s.leavePositionLocked(list)
	s.dlv, s.dedupe, s.outcomes = queue{}, dedupe{}, outcomes{}
	s.giveBackLocked()
	s.mu.Unlock()
	s.g.st.drop(DropClosed, dropped)
	sendReceipts(due)
	s.out.beforeFence()
	s.replay.link.AwaitDone()
	if returned != nil {
		s.g.services.Moves.Forward(*returned)
	}
	if list != nil {
		list.AwaitAnnouncement()
	}
	close(s.fenced)
}
