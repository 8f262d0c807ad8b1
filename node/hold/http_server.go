package hold

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"imroute/node/internal/base/work"
	"imroute/node/tracing"
)

// idHost is sent in place of a Host header that is the id, because most ids are no valid host names.
const idHost = "id.invalid"

// httpConn serves the HTTP/1.1 requests on one stream. It is the listener and the handler of a server of its own.
type httpConn struct {
	stream   *servedStream
	accepted bool // owned by Serve

	handling sync.Mutex // held while a handler runs; guards worker
	worker   uint64     // the server's goroutine for the stream; 0: no request has begun
}

// serveHTTP returns when the stream has ended and no handler runs.
func (s *servedStream) serveHTTP() {
	h, c := s.held, &httpConn{stream: s}
	ctx, cancel := context.WithCancel(s.ctx)
	server := http.Server{
		Handler: c, ConnState: c.onState, BaseContext: func(net.Listener) context.Context { return ctx },
		Protocols: new(http.Protocols), DisableGeneralOptionsHandler: true,
		ErrorLog: slog.NewLogLogger(h.program.log.Handler(), slog.LevelWarn),
	}
	server.Protocols.SetHTTP1(true)
	_ = server.Serve(c) // the error is that of Accept
	_ = s.Close()
	cancel()
	c.handling.Lock()
	defer c.handling.Unlock()
	h.change(func() { h.workers = slices.DeleteFunc(h.workers, func(w uint64) bool { return w == c.worker }) })
}

// Accept returns the stream, and after that waits for its end.
func (c *httpConn) Accept() (net.Conn, error) {
	if !c.accepted {
		c.accepted = true
		return c.stream, nil
	}
	select {
	case <-c.stream.closed:
	case <-c.stream.Ended().Done():
	}
	return nil, net.ErrClosed
}

func (c *httpConn) Close() error   { return nil }
func (c *httpConn) Addr() net.Addr { return idAddr{ID: c.stream.held.name} }

func (c *httpConn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s, h := c.stream, c.stream.held
	c.handling.Lock()
	defer c.handling.Unlock()
	if !s.beginRequest() {
		_ = s.Close() // without a response, so the caller asks the next holder
		return
	}
	if c.worker == 0 { // a move waits for the handler, so Release must recognize it
		c.worker = work.GoroutineID()
		h.change(func() { h.workers = append(h.workers, c.worker) })
	}
	if r.Host == idHost {
		r.Host = h.name
	}
	if traceparent := r.Header.Get(tracing.Header); traceparent != "" {
		r = r.WithContext(h.program.cfg.Propagator.Extract(r.Context(), traceparent))
	}
	defer func() {
		if value := recover(); value != nil {
			if value != http.ErrAbortHandler {
				h.onPanic("HTTP", value)
			}
			s.Abort()
			panic(http.ErrAbortHandler) // the server then neither completes the response nor logs
		}
	}()
	h.handler.HTTP.ServeHTTP(w, r)
}

// beginRequest decides whether a request reaches the handler. A connection may have waited in a pool for long, so each
// request checks that the id is still held, as a message does.
func (s *servedStream) beginRequest() bool {
	h := s.held
	if !h.owns() {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if s.isClosed() || s.ctx.Err() != nil || h.stopped || s.phase == phaseIdle && (s.last || h.leavingLocked()) {
		return false
	}
	s.phase, s.since = phaseRequest, time.Now()
	s.answered.Store(false)
	return true
}

func (c *httpConn) onState(_ net.Conn, state http.ConnState) {
	s, h := c.stream, c.stream.held
	switch state {
	case http.StateHijacked:
		h.change(func() { s.phase = phaseStream })
	case http.StateIdle:
		var last bool
		h.change(func() {
			h.waiting.noteEnd(s)
			s.phase, h.active, last = phaseIdle, time.Now(), s.last
		})
		if last {
			_ = s.Close()
		}
	}
}
