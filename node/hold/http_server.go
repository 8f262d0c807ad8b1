package hold

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/tracing"
)

// idHost is sent in place of a Host header that is the id, because most ids are no valid host names.
const idHost = "id.invalid"

// httpConn serves the HTTP/1.1 requests on one stream. It is the listener and the handler of a server of its own.
type httpConn struct {
	stream   *servedStream
	accepted bool // owned by Serve

	handling chan struct{} // capacity 1; full while a handler runs
}

// serveHTTP returns when the stream has ended and no handler runs.
func (s *servedStream) serveHTTP() {
	h, c := s.held, &httpConn{stream: s, handling: make(chan struct{}, 1)}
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
	c.handling <- struct{}{}
	<-c.handling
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
	c.handling <- struct{}{}
	defer func() { <-c.handling }()
	if !s.beginRequest() {
		_ = s.Close() // without a response, so the caller asks the next holder
		return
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
	h.runHandlers(func() { h.handler.HTTP.ServeHTTP(w, r) })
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
	if s.isClosed() || s.ctx.Err() != nil || h.stopped || s.phase == phaseIdle && (s.last || h.move != nil || h.pausesLocked()) {
		return false
	}
	if s.phase == phaseIdle {
		s.since = clock.Now()
	}
	s.phase = phaseRequest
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
			s.phase, h.active, last = phaseIdle, time.Now(), s.last
		})
		if last {
			_ = s.Close()
		}
	}
}
