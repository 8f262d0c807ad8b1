package gateway

import (
	"imroute/node/internal/front"
	"imroute/node/internal/front/direct"
)

// The goroutine that has queued a lone frame acts as the session's writer for one write, and never waits.
// It leaves the rest to a writer goroutine: bytes without room, a failure, and further frames.

// unlockAndWrite is wakeLocked and Unlock for a caller that has queued this load. With messages it must
// hold no other lock, because letters are encoded and receipts given.
func (s *Session) unlockAndWrite(what load) {
	if !s.onlyWaitsLocked(what) {
		s.wakeLocked()
		s.mu.Unlock()
		return
	}
	began := direct.Now()
	var socket *front.Hurried
	if s.rhythm.Alone(began) && s.g.directWrites.Allows(began) {
		socket = front.Hurry(s.conn.Transport)
	}
	if socket != nil {
		s.writing = true
		s.mu.Unlock()
		complete := s.writeDirectly(socket, what)
		ended := direct.Now()
		s.g.directWrites.Spend(began, ended)
		if !complete {
			return
		}
		s.mu.Lock()
		s.writing = false
		s.rhythm.Wrote(ended)
	}
	s.wakeLocked()
	s.mu.Unlock()
}

// onlyWaitsLocked reports whether the session is open and idle, but for a few bytes of this load.
func (s *Session) onlyWaitsLocked(what load) bool {
	switch {
	case s.writing || s.closing || s.deaf || s.conn.front == slots || s.phase != open || s.ctl.cost+s.dlv.cost > direct.MaxBytes:
		return false
	case what == answers:
		return !s.ctl.empty() && !s.deliverableLocked()
	}
	return s.ctl.empty() && s.deliverableLocked()
}

// writeDirectly writes the next chunk of a load, unless its queue has grown meanwhile or the lease is missing.
// It returns false if a writer goroutine has taken over.
func (s *Session) writeDirectly(socket *front.Hurried, what load) (complete bool) {
	var c *chunk
	if what == answers {
		c = s.takeAnswers(direct.MaxBytes)
	} else {
		c, _ = s.takeMessages(direct.MaxBytes)
	}
	touched, err := s.conn.write(c)
	if socket.End() && err == nil {
		s.wrote(what, c, touched, nil)
		return true
	}
	s.g.wg.Add(1) // see wakeLocked
	go s.resumeWrite(socket, what, c, touched, err)
	return false
}

// resumeWrite is the writer goroutine after a direct write that is not complete.
func (s *Session) resumeWrite(socket *front.Hurried, what load, c *chunk, touched int, err error) {
	if begun, failure := socket.Flush(); failure != nil {
		err = failure
		if !begun {
			touched = 0
		}
	}
	s.wrote(what, c, touched, err)
	s.writeLoop()
}
