package lane

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"imroute/mesh/wire"
)

// attachment is a session's work on one stream.
type attachment struct {
	// Fixed after construction.
	s      *Session
	stream Stream
	try    tryStream // stream, if it is one
	opener bool
	done   chan struct{} // closed by stop
	ended  chan struct{} // closed when no goroutine of this attachment runs any more
	timer  *time.Timer   // of a delayed ack: the reader starts the timer, the writer waits for it

	process uint64 // of the peer; fixed too

	// Owned by the reader, which is the goroutine of Attach.
	in                      recordReader
	nextMessage, nextStatus uint64 // sequence numbers of the next records; 0 before resume
	bytes, messages         int    // handled since the reader last took the lock
	now                     int64  // when the bytes of this batch were read; see Session.millis
	full                    bool   // no room for a refusal; updated while the reader holds the lock

	// Owned by the writer. While Session.idle is set, owned by tryDirectLocked.
	scratch []byte
	rest    bool // scratch holds bytes that tryDirectLocked could not write

	statusLimit int // more bytes of statuses end the stream; 0 before the hellos; guarded by s.mu

	mu      sync.Mutex // orders the deadlines; no other lock is taken under mu
	stopped bool
	cause   error
}

// Attach runs the session over stream until the stream ends, and closes the stream. The error is
// never nil. The opener is the side that opened the stream. Cancelling ctx ends the stream with
// context.Cause.
//
// A second Attach ends the first with ErrSuperseded, waits for its end and takes over.
func (s *Session) Attach(ctx context.Context, stream Stream, opener bool) error {
	return s.AttachProcess(ctx, stream, opener, 0)
}

// AttachProcess is Attach for a caller that knows which process of the peer is at the other end. See Resender.
func (s *Session) AttachProcess(ctx context.Context, stream Stream, opener bool, process uint64) error {
	a := &attachment{
		s: s, stream: stream, opener: opener, process: process,
		done: make(chan struct{}), ended: make(chan struct{}),
		timer: time.NewTimer(time.Hour),
		in:    recordReader{r: stream, maxMessage: maxMessage},
	}
	a.timer.Stop()
	a.try, _ = stream.(tryStream)

	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		_ = stream.Close()
		return ErrClosed
	}
	prev := s.cur
	s.cur = a
	s.mu.Unlock()
	if prev != nil {
		prev.stop(ErrSuperseded)
		<-prev.ended
	}

	cancelled := make(chan struct{})
	release := context.AfterFunc(ctx, func() {
		defer close(cancelled)
		a.stop(context.Cause(ctx))
	})
	a.stop(a.run())
	if !release() {
		<-cancelled
	}
	_ = stream.Close()
	a.in.in.Release()
	if errors.Is(a.cause, ErrMalformed) {
		s.beginAnew()
	}

	s.mu.Lock()
	if s.cur == a {
		s.cur = nil
	}
	s.mu.Unlock()
	close(a.ended)
	return a.cause
}

// stop ends all waits of the attachment. The first cause counts.
func (a *attachment) stop(cause error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped {
		return
	}
	a.stopped, a.cause = true, cause
	close(a.done)
	past := time.Unix(1, 0)
	_ = a.stream.SetReadDeadline(past) // not Close: a QUIC stream must not be closed during a Write
	_ = a.stream.SetWriteDeadline(past)
}

// deadline sets both deadlines unless the attachment was stopped.
func (a *attachment) deadline(t time.Time) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped {
		return a.cause
	}
	return errors.Join(a.stream.SetReadDeadline(t), a.stream.SetWriteDeadline(t))
}

func (a *attachment) run() error {
	theirs, err := a.hellos()
	if err != nil {
		return fmt.Errorf("lane: hello: %w", err)
	}
	resume, err := a.meet(theirs)
	if err != nil {
		return err
	}
	var writer sync.WaitGroup
	writer.Go(func() {
		if err := a.write(resume); err != nil {
			a.stop(fmt.Errorf("lane: write: %w", err))
		}
	})
	err = a.read()
	a.s.cfg.Handler.Handled(a.s)
	a.publish()
	a.stop(err)
	writer.Wait()
	return err
}

// hellos exchanges hellos. The opener speaks first.
func (a *attachment) hellos() (theirs hello, err error) {
	if err := a.deadline(time.Now().Add(helloWait)); err != nil {
		return theirs, err
	}
	if a.opener {
		if _, err := a.stream.Write(a.s.hello().append(nil)); err != nil {
			return theirs, err
		}
	}
	kind, body, err := a.in.next()
	for err == nil && kind == 0 {
		if err = a.in.fill(); err == nil {
			kind, body, err = a.in.next()
		}
	}
	if err != nil {
		return theirs, err
	}
	if kind != kindHello {
		return theirs, fmt.Errorf("%w: the first record is of kind %d", ErrMalformed, kind)
	}
	if theirs, err = parseHello(body); err != nil {
		return theirs, err
	}
	if !a.opener {
		if _, err := a.stream.Write(a.s.hello().append(nil)); err != nil {
			return theirs, err
		}
	}
	return theirs, a.deadline(time.Time{})
}

func (s *Session) hello() hello {
	h := hello{session: s.id}
	if s.peer.resumed {
		h.known, h.message, h.status = s.peer.id, s.peer.message, s.peer.status
	}
	return h
}

// meet finds out whether the peer is the session that was known before. It sets the position in
// both directions and returns the resume record.
func (a *attachment) meet(h hello) ([]byte, error) {
	s := a.s
	known := h.known == s.id
	another := s.peer.id != 0 && h.session != s.peer.id
	if another || s.peer.knewUs && !known {
		s.lose(a.process != s.peer.process)
		s.peer = peerState{}
		s.cfg.Handler.PeerRestarted(s)
	}
	s.peer.id, s.peer.process = h.session, a.process

	s.mu.Lock()
	defer s.mu.Unlock()
	message, status := s.msgs.acked, s.statuses.acked
	if known && !another {
		s.peer.knewUs = true
		if h.message < message || h.message > s.msgs.sentEver || h.status < status || h.status > s.statuses.sentEver {
			return nil, fmt.Errorf("%w: the peer says it took messages up to %d and statuses up to %d", ErrMalformed, h.message, h.status)
		}
		message, status = h.message, h.status
	}
	s.msgs.restart(message)
	s.statuses.restart(status)
	s.statuses.ack(status) // messages need more: their refusals may still be on the way

	// The peer may already be far behind with its statuses. Some slack lets every stream make
	// progress.
	limit := s.cfg.QueueBytes
	a.statusLimit = min(max(limit, s.statuses.bytes+limit/8), 2*limit)
	a.full = s.statusesFullLocked()
	s.taken = taken{message: s.peer.message, status: s.peer.status, due: true}
	s.idle = false
	select {
	case <-s.wake: // the former stream left a token
	default:
	}
	return appendNumbers(nil, kindResume, s.msgs.sent+1, s.statuses.sent+1), nil
}

// beginAnew gives up what this session and its peer know of each other. If they disagree about
// their counters, every further stream would fail alike. The new id makes the peer begin anew as
// well.
func (s *Session) beginAnew() {
	s.lose(false)
	s.id, s.peer = wire.NewID(), peerState{}
	s.cfg.Handler.PeerRestarted(s)
}

// checkStatusesLocked ends the stream if the peer lets statuses pile up.
func (a *attachment) checkStatusesLocked() {
	if a.statusLimit > 0 && a.s.statuses.bytes > a.statusLimit {
		a.stop(ErrStatusFull)
	}
}
