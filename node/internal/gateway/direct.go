package gateway

import (
	"imroute/node/internal/transport"
	"imroute/node/internal/transport/direct"
)

// The goroutine that has queued a lone frame acts as the session's writer for one write, and never waits.
// It leaves the rest to a writer goroutine: bytes without room, a failure, and further frames.

func (o *socket) unlockAndWrite(what load) {
	s := o.s
	if !o.onlyWaitsLocked(what) {
		o.wakeLocked()
		s.mu.Unlock()
		return
	}
	began := direct.Now()
	var hurried *transport.Hurried
	if o.rhythm.Alone(began) && s.g.directWrites.Allows(began) {
		hurried = transport.Hurry(s.conn.Transport)
	}
	if hurried != nil {
		s.writer.writing = true
		s.mu.Unlock()
		complete := o.writeDirectly(hurried, what)
		ended := direct.Now()
		s.g.directWrites.Spend(began, ended)
		if !complete {
			return
		}
		s.mu.Lock()
		s.writer.writing = false
		o.rhythm.Wrote(ended)
	}
	o.wakeLocked()
	s.mu.Unlock()
}

// onlyWaitsLocked reports whether the session is open and idle, but for a few bytes of this load.
func (o *socket) onlyWaitsLocked(what load) bool {
	s := o.s
	switch {
	case s.writer.writing || s.closing || s.writer.writeClosed || s.phase != open || s.writer.ctl.cost+s.writer.dlv.cost > direct.MaxBytes:
		return false
	case what == answers:
		return !s.writer.ctl.empty() && !s.writer.deliverableLocked()
	}
	return s.writer.ctl.empty() && s.writer.deliverableLocked()
}

// writeDirectly writes the next chunk of a load, unless its queue has grown meanwhile or the lease is missing.
// It returns false if a writer goroutine has taken over.
func (o *socket) writeDirectly(hurried *transport.Hurried, what load) (complete bool) {
	s := o.s
	var c *chunk
	if what == answers {
		c = s.writer.takeAnswers(direct.MaxBytes)
	} else {
		c, _ = s.writer.takeMessages(direct.MaxBytes)
	}
	touched, err := s.conn.write(c)
	if hurried.End() && err == nil {
		o.wrote(what, c, touched, nil)
		return true
	}
	s.g.wg.Add(1) // see wakeLocked
	go o.resumeWrite(hurried, what, c, touched, err)
	return false
}

// resumeWrite is the writer goroutine after a direct write that is not complete.
func (o *socket) resumeWrite(hurried *transport.Hurried, what load, c *chunk, touched int, err error) {
	if begun, failure := hurried.Flush(); failure != nil {
		err = failure
		if !begun {
			touched = 0
		}
	}
	o.wrote(what, c, touched, err)
	o.writeLoop()
}
