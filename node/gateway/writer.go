package gateway

import (
	"errors"
	"math"
	"net"
	"os"
	"runtime"
	"slices"
	"time"

	"imroute/mesh/wire"
)

// Only the writer writes to a session's connection. wakeLocked starts a goroutine as the writer when
// there is something to write, and that ends when there is nothing left; direct.go spares a lone frame
// the goroutine. Session.writing says whether a writer exists. When the session closes, the writer, or a
// last one, marks it as fenced. Then writing stays true, so that no other writer follows.

// wakeLocked starts a writer if one is needed.
func (s *Session) wakeLocked() {
	if sl := s.slot(); sl != nil {
		sl.wakeLocked()
		return
	}
	if s.writing || !s.closing && !s.hasAnswersLocked() && !s.deliverableLocked() {
		return
	}
	s.writing = true
	s.g.wg.Add(1) // safe: the read goroutine still counts, and waits for the last writer
	go s.writeLoop()
}

// hasAnswersLocked reports whether the writer has work that does not depend on the session's own messages.
func (s *Session) hasAnswersLocked() bool { return !s.ctl.empty() || s.carrier.hasFramesLocked() }

func (s *Session) deliverableLocked() bool {
	return s.phase == open && !s.parked && !s.deaf && (!s.dlv.empty() || s.hasLettersLocked())
}

func (s *Session) writeLoop() {
	defer s.g.wg.Done()
	growStack()
	runtime.Gosched() // other goroutines may add frames to the same write
	for {
		if s.writeControl(); s.carrier != nil {
			s.carrier.writeBatch()
		}
		if !s.writeDeliver() {
			return
		}
	}
}

// growStack gives a new writer the stack that a write needs. The runtime would otherwise do that
// right above the system call, where it has many more frames to move.
//
//go:noinline
func growStack() {
	var room [1536]byte
	runtime.KeepAlive(&room)
}

// writeControl writes one chunk of control frames, if there is one. Control frames go first, so
// that welcome precedes messages. The two queues take turns, so that neither starves the other.
func (s *Session) writeControl() {
	c := s.takeAnswers(math.MaxInt)
	touched, err := s.conn.write(c)
	s.wrote(answers, c, touched, err)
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
	s.beginWriteLocked(c, answers, 0)
	return c
}

// wrote ends the write of a chunk, which may be nil.
func (s *Session) wrote(what load, c *chunk, touched int, err error) {
	switch {
	case c == nil:
	case what == answers:
		s.answered(c, touched, err)
	default:
		s.written(c, touched, err)
	}
	s.writeFailed(err)
}

// answered is written for control frames.
func (s *Session) answered(c *chunk, touched int, err error) {
	s.mu.Lock()
	s.sending = nothing
	s.ctl.cost -= c.cost()
	if err != nil && touched == 0 {
		s.keepAnswersLocked(c, len(c.items))
	}
	s.crowdedLocked()
	s.mu.Unlock()
	c.release()
}

// keepAnswersLocked saves the first n frames of a chunk for lastWords, after a write that failed before
// its first byte. Otherwise the client would get later answers without these.
func (s *Session) keepAnswersLocked(c *chunk, n int) {
	if n == 0 || s.deaf {
		return
	}
	kept := &chunk{buf: slices.Clone(c.buf[:c.items[n-1].end]), items: slices.Clone(c.items[:n])}
	s.ctl.chunks = slices.Insert(s.ctl.chunks, 0, kept)
	s.ctl.cost += kept.cost()
}

// writeDeliver writes one chunk of deliver frames, if there is one and the lease holds. It returns
// false when this writer has ended.
func (s *Session) writeDeliver() bool {
	s.mu.Lock()
	switch {
	case s.closing:
		s.mu.Unlock()
		s.finish()
		return false
	case !s.deliverableLocked():
		s.writing = s.hasAnswersLocked()
		goOn := s.writing
		s.mu.Unlock()
		return goOn
	case !s.welcomed && !s.ctl.empty(): // welcome was queued meanwhile, and goes first
		s.mu.Unlock()
		return true
	}
	s.welcomed = true
	s.mu.Unlock()
	c, leased := s.takeMessages(math.MaxInt)
	if !leased {
		return s.park()
	}
	touched, err := s.conn.write(c)
	s.wrote(messages, c, touched, err)
	return true
}

// takeMessages is takeAnswers for deliver frames, which need the lease.
func (s *Session) takeMessages(most int) (c *chunk, leased bool) {
	checked := s.g.cfg.Journal.Now()
	left := s.g.cfg.Backend.LeaseLeft()
	if left <= 0 {
		return nil, false
	}
	s.mu.Lock()
	c, notes := s.takeLocked(most)
	if c == nil {
		s.mu.Unlock()
		return nil, true
	}
	for i := range c.items {
		if p := c.items[i].p; p != nil {
			p.taken = true
		}
	}
	epoch := s.epoch
	s.beginWriteLocked(c, messages, left) // under the lock, so that it cannot undo the interrupt of Close
	s.mu.Unlock()
	tell(notes)

	if !s.takesBundles() {
		c.encode(s.conn, epoch)
	}
	s.journalWrite(c, checked)
	return c, true
}

// takeLocked returns the next chunk of messages, without those that have expired, or nil.
func (s *Session) takeLocked(most int) (c *chunk, notes []note) {
	switch {
	case s.closing, s.ctl.cost+s.dlv.cost > most:
		return nil, nil
	case s.spoken != nil:
		return s.takeLettersLocked()
	}
	c = s.nextChunkLocked()
	if c != nil && c.expires != 0 {
		notes = s.expireChunkLocked(c, s.g.now(), nil)
	}
	if sl := s.slot(); c != nil && sl != nil && sl.limited {
		sl.spendLocked(c)
	}
	return c, notes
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
	var one [1]note // on the stack, for a lone message
	notes := one[:0]
	s.mu.Lock()
	for i, it := range c.items {
		s.traceWritten(&it, err)
		switch {
		case it.p == nil:
		case err != nil && i >= touched:
			notes = s.resolveLocked(it.p, wire.NotOwner, notes)
		case err != nil || !it.p.client: // a broken connection brings no acknowledgement
			notes = s.resolveLocked(it.p, owner, notes)
		}
	}
	if err != nil {
		s.keepUnwrittenLocked(c)
	}
	if err != nil && touched == 0 {
		s.keepAnswersLocked(c, c.answers)
	}
	s.sending = nothing
	s.dlv.cost -= c.cost()
	s.giveBackLocked()
	s.mu.Unlock()
	if err != nil {
		s.g.st.drop(DropClosed, len(c.items)-touched)
	}
	c.release()
	tell(notes)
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
	s.wakeLocked()
	s.mu.Unlock()
}

func (s *Session) writeFailed(err error) {
	switch {
	case err == nil, s.turnDeaf(err):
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
	var notes []note
	dropped := 0
	s.mu.Lock()
	for _, c := range s.dlv.chunks {
		dropped += len(c.items)
		s.keepUnwrittenLocked(c)
		for _, it := range c.items {
			if it.p != nil {
				notes = s.resolveLocked(it.p, wire.NotOwner, notes)
			}
			s.traceWritten(&it, net.ErrClosed)
		}
		c.release()
	}
	notes = s.dropLettersLocked(notes)
	for _, p := range s.unacked { // the others were written
		notes = s.resolveLocked(p, wire.Unknown, notes)
	}
	s.dlv, s.dedupe, s.unacked = queue{}, dedupe{}, nil
	list := s.listLocked()
	s.giveBackLocked()
	s.mu.Unlock()
	s.g.st.drop(DropClosed, dropped)
	tell(notes)
	if s.carrier != nil {
		s.carrier.end()
	}
	switch t := s.conn.Transport.(type) {
	case *program:
		t.ended()
	case *slot:
		t.awaitConfirmation()
	}
	if list != nil {
		list.AwaitAnnouncement()
	}
	close(s.fenced)
}

// lastWords writes the control frames that are left, and why the session ends. The session is
// fenced, so the read goroutine may write. lastWords reports whether the client can have received
// the frames.
func (s *Session) lastWords() bool {
	if s.slot() != nil { // its Close has them written
		return false
	}
	s.mu.Lock() // late answers still look at the queue
	left := s.ctl
	s.ctl = queue{}
	s.mu.Unlock()
	defer func() {
		for _, c := range left.chunks {
			c.release()
		}
	}()
	if s.code == wire.ConnectionLost || !s.conn.Writable() {
		return false
	}
	s.mu.Lock()
	s.sending, s.writeBy = farewell, time.Now().Add(s.g.cfg.kickTimeout)
	s.conn.SetWriteDeadline(s.writeBy)
	s.mu.Unlock()
	if f := s.g.kickFrame(s.code, s.text, s.Transport()); f != nil {
		_ = left.add(s.conn.Codec, f) // fails only for a protocol that has no such packet
	}
	for _, c := range left.chunks {
		if _, err := s.conn.write(c); err != nil {
			return false
		}
	}
	return true
}
