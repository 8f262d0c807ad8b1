package hold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"

	"golang.org/x/net/http/httpguts"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/netconn"
	"imroute/node/internal/wiring"
	"imroute/node/tracing"
)

// Transport implements Instance.
func (p *program) Transport() http.RoundTripper { return transport{p} }

// transport chooses the connection for a request, and decides about retries. The connections are those of net/http. An
// http.Transport would not do for the rest: it takes ids for host names, and it cannot know that a request which met a
// moving id has not begun, so every move would fail some requests.
type transport struct{ program *program }

// CloseIdleConnections is called by the method of http.Client with that name.
func (t transport) CloseIdleConnections() { t.program.pool.closeIdle() }

// errNotBegun means that the holder has closed the connection without calling its handler.
var errNotBegun error = wire.Errorf(wire.Unavailable, "the id moved before the request began")

func (t transport) RoundTrip(req *http.Request) (resp *http.Response, err error) {
	if err := cmp.Or(checkRequest(req), t.program.awaitCallersWrites()); err != nil {
		closeBody(req)
		return nil, err
	}
	c := &httpCall{program: t.program, ctx: req.Context(), next: t.outgoing(req), getBody: req.GetBody}
	if c.next.Body != nil && req.GetBody == nil {
		c.recorded = recordBody(req.Body)
		defer func() { c.recorded.finish(resp) }()
		c.getBody = c.recorded.reader
		c.next.Body, _ = c.getBody() // nothing has been read yet
	}
	if resp, err = c.run(); err != nil {
		return nil, c.explain(err)
	}
	resp.Request = req
	return resp, nil
}

// outgoing returns the request to write in place of req, which belongs to the caller.
func (t transport) outgoing(req *http.Request) http.Request {
	out := *req
	if out.Host == "" || out.Host == out.URL.Host {
		out.Host = idHost
	}
	if out.Body == http.NoBody {
		out.Body = nil
	}
	if traceparent := t.program.cfg.Propagator.Inject(req.Context()); traceparent != "" {
		out.Header = make(http.Header, len(req.Header)+1)
		maps.Copy(out.Header, req.Header)
		out.Header.Set(tracing.Header, traceparent)
	} else if out.Header == nil {
		out.Header = http.Header{}
	}
	return out
}

// httpCall is a request with all its attempts.
type httpCall struct {
	program  *program
	ctx      context.Context
	next     http.Request // for the next attempt
	getBody  func() (io.ReadCloser, error)
	recorded *recordedBody // nil: the request has no body, or has GetBody
	doubt    error         // of the first attempt that may have reached a handler; nil: none has
}

func (c *httpCall) run() (*http.Response, error) {
	// A pooled connection may have been closed a moment ago, so it is only for a request that can surely be sent again.
	mayReuse := c.recorded == nil || 0 < c.next.ContentLength && c.next.ContentLength <= maxRecordedBody
	for ; ; mayReuse = false {
		conn, reused, err := c.connect(mayReuse)
		if err != nil {
			closeBody(&c.next)
			return nil, err
		}
		e := conn.stream.begin(c.ctx)
		resp, err := c.attempt(conn, e)
		if err == nil {
			return resp, nil
		}
		if e.mayHaveBegun() {
			c.doubt = cmp.Or(c.doubt, err)
		}
		switch {
		case e.wasDeclined() && !reused:
			clock.Sleep(c.ctx, dialRetry) // connect notices the end of the context
		case reused && !e.mayHaveBegun():
		case reused && !e.answered.Load() && errors.Is(err, ErrCut) && c.isIdempotent(): // the holder may have died before
		default:
			return nil, err
		}
		if c.next.Body != nil {
			if c.next.Body, err = c.getBody(); err != nil {
				return nil, err
			}
		}
	}
}

// attempt sends the request on a reserved connection, and waits for the head of its response.
func (c *httpCall) attempt(conn *clientConn, e *exchange) (*http.Response, error) {
	if c.recorded != nil { // a failed RoundTrip waits for a Read of the body, and only Close can interrupt that
		defer context.AfterFunc(c.ctx, c.recorded.close)()
		defer context.AfterFunc(conn.stream.open, func() {
			if e.mayHaveBegun() {
				c.recorded.close()
			}
		})()
	}
	req := c.next
	resp, err := conn.RoundTrip(&req)
	switch {
	case err != nil:
		if !e.sent.Load() { // a closed connection has not taken the body
			closeBody(&req)
		}
		return nil, cmp.Or(context.Cause(c.ctx), err)
	case resp.StatusCode == http.StatusSwitchingProtocols:
		conn.stream.exchange.Store(nil)
	}
	return resp, nil
}

// connect returns a reserved connection.
func (c *httpCall) connect(mayReuse bool) (conn *clientConn, reused bool, err error) {
	if c.ctx.Err() != nil {
		return nil, false, context.Cause(c.ctx)
	}
	p, id, trace := c.program, c.next.URL.Host, httptrace.ContextClientTrace(c.ctx)
	if trace != nil && trace.GetConn != nil {
		trace.GetConn(id)
	}
	if mayReuse {
		conn = p.pool.take(id)
	}
	if reused = conn != nil; !reused {
		conn, err = p.pool.dial(id, func() (netconn.Stream, error) {
			return p.dial(c.ctx, wiring.Opening{To: wire.ClientID{ID: id}, HTTP: true})
		})
	}
	if err == nil && trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{Conn: conn.stream, Reused: reused, WasIdle: reused})
	}
	return conn, reused, err
}

// isIdempotent has the rule of http.Transport.
func (c *httpCall) isIdempotent() bool {
	if c.recorded != nil {
		return false
	}
	switch c.next.Method {
	case "", http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return true
	}
	_, keyed := c.next.Header["Idempotency-Key"]
	_, keyedWithX := c.next.Header["X-Idempotency-Key"]
	return keyed || keyedWithX
}

// explain returns the error of a call whose last failure is err.
//
// Invariant: once an attempt may have reached a handler, no error says that the request has not begun. The failure of a
// retry, of the body, or the cause of the context could all say so.
func (c *httpCall) explain(err error) error {
	_, bodyTooLarge := errors.AsType[*http.MaxBytesError](err)
	switch {
	case c.doubt == nil, bodyTooLarge, err == context.Canceled, err == context.DeadlineExceeded:
		return err
	case errors.Is(err, c.doubt), c.ctx.Err() != nil:
		return unknownOutcome{err}
	}
	return unknownOutcome{fmt.Errorf("%w; a retry then failed: %v", c.doubt, err)}
}

var errMayHaveRun = wire.Errorf(wire.Unknown, "the handler may have run")

// unknownOutcome is the error of a request that may have reached a handler.
type unknownOutcome struct{ cause error }

func (e unknownOutcome) Error() string   { return fmt.Sprintf("%v: %v", errMayHaveRun, e.cause) }
func (e unknownOutcome) Unwrap() []error { return []error{errMayHaveRun, e.cause} }

// Timeout is for url.Error, which does not unwrap.
func (e unknownOutcome) Timeout() bool {
	cause, ok := errors.AsType[net.Error](e.cause)
	return ok && cause.Timeout()
}

// checkRequest refuses what net/http would, but as ErrBadRequest, and before it starts an id.
func checkRequest(req *http.Request) error {
	if req.URL == nil {
		return wire.Errorf(wire.BadRequest, "the request has no URL")
	}
	if req.Method != "" && !httpguts.ValidHeaderFieldName(req.Method) {
		return wire.Errorf(wire.BadRequest, "invalid method %q", req.Method)
	}
	return cmp.Or(checkFields(req.Header), checkFields(req.Trailer))
}

func checkFields(fields http.Header) error {
	for name, values := range fields {
		if !httpguts.ValidHeaderFieldName(name) {
			return wire.Errorf(wire.BadRequest, "invalid header name %q", name)
		}
		for _, value := range values {
			if !httpguts.ValidHeaderFieldValue(value) {
				return wire.Errorf(wire.BadRequest, "invalid value of the header %q", name)
			}
		}
	}
	return nil
}

func closeBody(req *http.Request) {
	if req.Body != nil {
		_ = req.Body.Close() // nothing was sent that its error could concern
	}
}
