package gateway

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/transport"
)

// A node may write messages to a client only while its lease is valid. This file has the steps that all outputs of a
// session share: take a chunk of queued frames if the lease is valid, and after the write, report the outcome of the
// chunk's messages.

// writer has a session's outgoing queues, and determines which goroutine writes them to the client. The session's
// output decides how they are written. Session.mu guards all fields except crowded.
//
// Invariant: a session has at most one writing goroutine, namely the one that has set the field writing. That goroutine
// takes a message only while the lease is valid. Once the session is closing, writing stays set, so the current
// goroutine is the last one, and only that goroutine fences the session. That is why no byte of a message can leave
// after the fence.
type writer struct {
	s *Session
	outbox

	crowded     atomic.Bool // many answers wait to be written
	writing     bool
	sending     load            // of a write that has its deadline and has not ended
	welcomed    bool            // the writer has written welcome
	parked      bool            // deliver frames wait for the lease
	writeClosed bool            // see closeWrite
	heldBy      *ownership.Cork // the last one that will call Uncork
}

// hasAnswersLocked reports whether the writer has work that does not depend on the session's own messages.
func (w *writer) hasAnswersLocked() bool { return !w.ctl.empty() || w.s.carrier.hasFramesLocked() }

func (w *writer) deliverableLocked() bool {
	return w.s.phase == open && !w.parked && !w.writeClosed && w.s.deferredEnd == nil && w.s.out.hasMessagesLocked()
}

// takeAnswers begins the write of a chunk of control frames. It returns nil if there is none, or if more
// than `most` bytes wait.
func (w *writer) takeAnswers(most int) *chunk {
	s := w.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing || w.ctl.empty() || w.ctl.cost > most {
		return nil
	}
	c := w.ctl.take()
	w.sending = answers
	s.out.beginWriteLocked(c, 0)
	return c
}

// answered ends the write of a chunk of control frames.
func (w *writer) answered(c *chunk, touched int, err error) {
	w.s.mu.Lock()
	w.sending = nothing
	w.ctl.cost -= c.cost()
	if err != nil && touched == 0 && !w.writeClosed {
		w.keepAnswers(c, len(c.items))
	}
	w.crowdedLocked()
	w.s.mu.Unlock()
	c.release()
}

// takeMessages begins the write of a chunk of deliver frames, if the lease holds. It returns nil if there is none,
// or if more than `most` bytes wait.
func (w *writer) takeMessages(most int) (c *chunk, leased bool) {
	s := w.s
	checked := s.g.cfg.Journal.Now()
	left := s.g.cfg.Backend.LeaseLeft()
	if left <= 0 {
		return nil, false
	}
	s.mu.Lock()
	var due []receipt
	if !s.closing && w.ctl.cost+w.dlv.cost <= most {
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
	w.sending = messages
	s.replayer.inWrite.add(c)
	s.out.beginWriteLocked(c, left) // under the lock, so that it cannot undo the interrupt of Close
	s.mu.Unlock()
	sendReceipts(due)

	s.out.encode(c, epoch)
	w.journalWrite(c, checked)
	return c, true
}

// written reports the messages of a chunk after the attempt to write it. The first `touched`
// messages may have left in part or whole.
func (w *writer) written(c *chunk, touched int, err error) {
	s := w.s
	owner := wire.Unknown
	checked := s.g.cfg.Journal.Now()
	if err == nil && s.g.cfg.Backend.LeaseLeft() > 0 {
		owner = wire.Delivered
		w.journalTold(c, checked)
	}
	var one [1]receipt // on the stack, for a lone message
	due := one[:0]
	s.mu.Lock()
	for i, it := range c.items {
		w.traceWritten(&it, err)
		switch {
		case it.p == nil:
		case err != nil && i >= touched:
			due = s.outcomes.resolveLocked(it.p, wire.NotOwner, due)
		case it.p.confirm == transport.WhenRead: // its receipt or the end of the session decides
		case err != nil || it.p.confirm == transport.WhenWritten: // a broken connection brings no acknowledgement
			due = s.outcomes.resolveLocked(it.p, owner, due)
		}
	}
	if err != nil {
		s.replayer.keepUnwrittenLocked(c)
	}
	if err != nil && touched == 0 && !w.writeClosed {
		w.keepAnswers(c, c.answers)
	}
	w.sending = nothing
	w.dlv.cost -= c.cost()
	s.replayer.wrote(c)
	w.giveBackLocked()
	s.mu.Unlock()
	if err != nil {
		s.g.st.drop(DropClosed, len(c.items)-touched)
	}
	c.release()
	sendReceipts(due)
}

// park holds deliver frames back until the lease holds again: see Gateway.Wake. It returns false
// when this writer has ended.
func (w *writer) park() bool {
	s := w.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return true
	}
	w.parked = true
	s.g.parked.Store(true) // last, so that the next tick finds the session
	w.writing = w.hasAnswersLocked()
	return w.writing
}

// unpark writes the deliver frames that park held back.
func (w *writer) unpark() {
	w.s.mu.Lock()
	w.parked = false
	w.s.out.wakeLocked()
	w.s.mu.Unlock()
}

func (w *writer) writeFailed(err error) {
	s := w.s
	switch {
	case err == nil, w.closeWrite(err):
	case errors.Is(err, os.ErrDeadlineExceeded) && s.g.cfg.Backend.LeaseLeft() <= 0:
		s.Close(wire.LeaseLost, "the lease ended during a write")
	case errors.Is(err, os.ErrDeadlineExceeded):
		s.Close(wire.SlowReader, "nothing was read for too long") // unless Close interrupted
	default:
		s.Close(wire.ConnectionLost, err.Error())
	}
}

// dropAllLocked empties the queue of messages at the session's end. It appends the receipts to be given.
func (w *writer) dropAllLocked(due []receipt) (dropped int, _ []receipt) {
	s := w.s
	for _, c := range w.dlv.chunks {
		dropped += len(c.items)
		s.replayer.keepUnwrittenLocked(c)
		for _, it := range c.items {
			if it.p != nil {
				due = s.outcomes.resolveLocked(it.p, wire.NotOwner, due)
			}
			w.traceWritten(&it, net.ErrClosed)
		}
		c.release()
	}
	due = s.out.dropLocked(due)
	w.dlv = queue{}
	return dropped, due
}

// wakeOrHoldLocked starts a writer, or leaves that to a cork.
func (w *writer) wakeOrHoldLocked(cork *ownership.Cork) {
	switch {
	case cork == nil:
		w.s.out.wakeLocked() // also if another sender's cork holds the writer
	case w.writing || w.heldBy == cork:
	default:
		w.heldBy = cork
		cork.Add(w.s)
	}
}

// Uncork has the messages written that a cork held back. It does not block, but may give receipts.
func (w *writer) Uncork() {
	w.s.mu.Lock()
	w.heldBy = nil
	w.s.out.unlockAndWrite(messages)
}

// expireParked drops messages that waited for the lease for too long.
func (w *writer) expireParked(now time.Duration) {
	var due []receipt
	w.s.mu.Lock()
	if !w.s.closing {
		all := w.dlv.chunks
		w.dlv.chunks = nil
		for _, c := range all {
			if due = w.expireChunkLocked(c, now, due); len(c.items) > 0 {
				w.dlv.push(c)
			} else {
				c.release()
			}
		}
	}
	w.s.mu.Unlock()
	sendReceipts(due)
}

// expireTakenLocked takes expired messages out of a chunk that is about to be written. c may be nil.
func (w *writer) expireTakenLocked(c *chunk) []receipt {
	if c == nil || c.expires == 0 {
		return nil
	}
	return w.expireChunkLocked(c, w.s.g.now(), nil)
}

func (w *writer) expireChunkLocked(c *chunk, now time.Duration, due []receipt) []receipt {
	s := w.s
	before, replayed := c.cost(), s.replayer.bytesIn(c)
	n := c.removeExpired(now, func(p *awaited) { due = s.outcomes.resolveLocked(p, wire.Timeout, due) })
	if n > 0 {
		w.dlv.cost -= before - c.cost()
		s.replayer.recount(s.replayer.bytesIn(c) - replayed)
		w.giveBackLocked()
		s.g.st.drop(DropExpired, n)
	}
	return due
}
