package hold

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/netconn"
	"imroute/node/internal/base/work"
	"imroute/node/internal/wiring"
)

// servedStream is the holder's end of a stream, as a handler or an HTTP server sees it.
//
// Invariant: the caller sees a regular end only if the handler has chosen it while the id was held. A handler that
// notices the loss of the id, or that panics, usually closes its stream too, so Close itself checks for both.
type servedStream struct {
	netconn.Stream // an endpoint; nil until serve
	held           *Held
	http           bool
	ctx            context.Context // ends when the holder cuts its streams
	trace          string          // see Opening
	answered       atomic.Bool     // some bytes were written; for HTTP, of the final response to the present request
	closed         chan struct{}

	// Guarded by Held.mu.
	phase streamPhase
	since time.Duration // when the stream or its present request began, by package clock
	last  bool          // an HTTP connection that closes instead of becoming idle
}

type streamPhase int

const (
	phaseStream   streamPhase = iota // for Handler.Stream, or taken over by an HTTP handler
	phaseAdmitted                    // an HTTP connection whose first request is expected
	phaseRequest                     // an HTTP connection from the start of a handler to the end of its response
	phaseIdle                        // an HTTP connection in its caller's pool. It delays nothing
)

var errChangingHands = wire.Errorf(wire.NotOwner, "the id is changing hands")

// admitStream counts a stream as open from now on, so that the id does not move or close as idle before it begins.
func (h *Held) admitStream(q wiring.Opening) (serve func(net.Conn), err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.opening && h.stopped && h.move == nil:
		return nil, wire.Errorf(wire.Unavailable, "the id could not be opened")
	case h.opening || h.move != nil || h.pausesLocked() && !q.Urgent:
		return nil, errChangingHands
	case q.HTTP && h.handler.HTTP == nil:
		return nil, wire.Errorf(wire.Forbidden, "the holder of this id serves no HTTP")
	case !q.HTTP && h.handler.Stream == nil:
		return nil, wire.Errorf(wire.Forbidden, "the holder of this id accepts no streams")
	}
	if h.streaming == nil {
		h.streaming, h.stopStreams = context.WithCancel(h.ctx)
	}
	s := &servedStream{held: h, http: q.HTTP, ctx: h.streaming, trace: q.Trace, closed: make(chan struct{}), since: clock.Now()}
	handle := s.handleStream
	if q.HTTP {
		s.phase, handle = phaseAdmitted, s.serveHTTP
	}
	if h.streams == nil {
		h.streams = map[*servedStream]struct{}{}
	}
	h.streams[s] = struct{}{}
	from := streamAddr(q.From)
	if from == 0 {
		from = h.program.nextAddr()
	}
	return func(c net.Conn) {
		s.Stream = &endpoint{Stream: c.(netconn.Stream), local: holderAddr(h.name), remote: from}
		s.serve(handle)
	}, nil
}

// streamingLocked reports whether the id has an open stream or a running HTTP request.
func (h *Held) streamingLocked() bool {
	return h.hasStreamLocked(func(s *servedStream) bool { return s.phase != phaseIdle })
}

func (h *Held) hasStreamLocked(matches func(*servedStream) bool) bool {
	for s := range h.streams {
		if matches(s) {
			return true
		}
	}
	return false
}

func (s *servedStream) serve(handle func()) {
	h := s.held
	defer h.change(func() {
		if s.phase != phaseIdle {
			h.active = time.Now()
		}
		if delete(h.streams, s); len(h.streams) == 0 {
			h.streams = nil // a map never shrinks
		}
	})
	defer s.Close()
	defer context.AfterFunc(s.ctx, func() { _ = s.Close() })()
	handle()
}

// handleStream calls Handler.Stream. Unlike in contain, runtime.Goexit costs only the stream.
func (s *servedStream) handleStream() {
	h, returned := s.held, false
	defer func() {
		if value := recover(); value != nil {
			h.onPanic("Stream", value)
		}
		if !returned {
			s.Abort()
		}
	}()
	handle := func() {
		h.handler.Stream(h.program.cfg.Propagator.Extract(s.ctx, s.trace), s)
		returned = true
	}
	switch {
	case !h.mayBegin():
	case h.handler.Finish == nil: // a release does not wait for this handler
		handle()
	default:
		h.runHandlers(handle)
	}
}

// Write refuses the rest of a response once the holder has cut its streams. A handler usually returns at that moment, and
// the HTTP server would then end the response as if it were complete.
func (s *servedStream) Write(b []byte) (int, error) {
	if s.http && s.ctx.Err() != nil {
		s.Abort()
		return 0, ErrCut
	}
	n, err := s.Stream.Write(b)
	if n > 0 && !s.answered.Load() && !(s.http && isInformational(b)) {
		s.answered.Store(true)
	}
	return n, err
}

// isInformational reports whether b begins a response that precedes the final one, such as 100 Continue. The server
// flushes each of those by itself.
func isInformational(b []byte) bool {
	return bytes.HasPrefix(b, []byte("HTTP/1.1 1")) && !bytes.HasPrefix(b, []byte("HTTP/1.1 101"))
}

// CloseWrite says that nothing more comes. The other direction stays open.
func (s *servedStream) CloseWrite() error {
	if !s.isClosed() && s.incomplete() {
		s.Abort()
		return ErrCut
	}
	return s.Stream.CloseWrite()
}

func (s *servedStream) Close() error {
	if !s.markClosed() {
		return nil
	}
	if s.incomplete() {
		s.Stream.Abort()
		return nil // the handler's calls go on failing with ErrCut
	}
	return s.Stream.Close()
}

// Abort cuts the stream, unless it is closed.
func (s *servedStream) Abort() {
	if s.markClosed() {
		s.Stream.Abort()
	}
}

// markClosed reports whether the stream was open. No request begins afterwards.
func (s *servedStream) markClosed() bool {
	s.held.mu.Lock()
	defer s.held.mu.Unlock()
	if s.isClosed() {
		return false
	}
	close(s.closed)
	return true
}

func (s *servedStream) isClosed() bool {
	select {
	case <-s.closed:
		return true
	default:
		return false
	}
}

// incomplete reports whether a regular end would mislead the caller now. For HTTP, a regular end without a response
// tells the caller that its request has not begun, so that it can go to the next holder.
func (s *servedStream) incomplete() bool {
	s.held.mu.Lock()
	phase := s.phase
	s.held.mu.Unlock()
	switch {
	case phase == phaseAdmitted, phase == phaseIdle:
		return false
	case s.http && !s.answered.Load():
		return true
	}
	return s.ctx.Err() != nil || work.Panicking()
}

// endStreams cuts the streams of a holder that has stopped, and waits for their handlers until ctx ends.
func (h *Held) endStreams(ctx context.Context) {
	h.change(func() {
		if h.streaming != nil {
			h.stopStreams()
		}
	})
	h.await(ctx, func() bool { return len(h.streams) == 0 })
}
