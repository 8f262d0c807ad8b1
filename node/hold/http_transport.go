package hold

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"

	"golang.org/x/net/http/httpguts"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/netconn"
	"imroute/node/internal/wiring"
	"imroute/node/tracing"
)

// Transport implements Instance.
func (p *program) Transport() http.RoundTripper { return transport{p} }

// transport sends HTTP/1.1 over streams. An http.Transport would not do: it takes ids for host names, and it cannot know
// that a request which met a moving id has not begun, so every move would fail some requests.
type transport struct{ program *program }

// CloseIdleConnections is called by the method of http.Client with that name.
func (t transport) CloseIdleConnections() { t.program.pool.closeIdle() }

// errNotBegun means that the holder has closed the connection without calling its handler.
var errNotBegun error = wire.Errorf(wire.Unavailable, "the id moved before the request began")

func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	out, err := outgoing(req)
	if err != nil {
		return nil, err
	}
	ctx, id := req.Context(), req.URL.Host
	if traceparent := t.program.cfg.Propagator.Inject(ctx); traceparent != "" {
		out.Header = make(http.Header, len(req.Header)+1) // req belongs to the caller
		maps.Copy(out.Header, req.Header)
		out.Header.Set(tracing.Header, traceparent)
	}
	// A pooled connection may have been closed a moment ago, so it is only for a request that can be sent again.
	replayable := out.Body == nil || out.GetBody != nil
	for mayReuse := replayable; ; {
		c, reused, err := t.connect(ctx, id, mayReuse)
		if err != nil {
			closeBody(out)
			return nil, err
		}
		resp, err := (&exchange{pool: &t.program.pool, conn: c}).run(out)
		switch {
		case err == nil:
			resp.Request = req
			return resp, nil
		case err == errNotBegun && replayable:
			if !reused {
				clock.Sleep(ctx, dialRetry) // connect notices the end of ctx
			}
		case errors.Is(err, ErrCut) && reused && isIdempotent(req): // the holder may have died while the connection was idle
		default:
			return nil, err
		}
		mayReuse = false
		if out.Body != nil {
			again := *out // the writer of the first attempt may still use out
			if again.Body, err = out.GetBody(); err != nil {
				return nil, err
			}
			out = &again
		}
	}
}

func (t transport) connect(ctx context.Context, id string, mayReuse bool) (c *clientConn, reused bool, err error) {
	if ctx.Err() != nil {
		return nil, false, context.Cause(ctx)
	}
	p := t.program
	if mayReuse {
		if c := p.pool.take(id); c != nil {
			return c, true, nil
		}
	}
	c, err = p.pool.dial(id, func() (netconn.Stream, error) {
		return p.dial(ctx, wiring.Opening{To: wire.ClientID{ID: id}, HTTP: true})
	})
	return c, false, err
}

// isIdempotent has the rule of http.Transport.
func isIdempotent(req *http.Request) bool {
	switch req.Method {
	case "", http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return true
	}
	_, keyed := req.Header["Idempotency-Key"]
	return keyed
}

// maxCopiedBody is the largest body of a known length that is read into memory, so that it can be sent again.
const maxCopiedBody = 64 << 10

// outgoing returns the request to write in place of req. After an error, it has closed the body.
func outgoing(req *http.Request) (*http.Request, error) {
	if err := checkRequest(req); err != nil {
		closeBody(req)
		return nil, err
	}
	out := *req
	if out.Host == "" || out.Host == out.URL.Host {
		out.Host = idHost
	}
	if out.Body == http.NoBody {
		out.Body = nil
	}
	if out.Body == nil || out.GetBody != nil || out.ContentLength <= 0 || out.ContentLength > maxCopiedBody {
		return &out, nil
	}
	body, err := readBody(req)
	if err != nil {
		return nil, fmt.Errorf("reading the request's body: %w", err)
	}
	out.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	out.Body, err = out.GetBody()
	return &out, err
}

// readBody reads and closes a body of a known length.
func readBody(req *http.Request) ([]byte, error) {
	stop := context.AfterFunc(req.Context(), func() { closeBody(req) }) // nothing else interrupts a read
	body := make([]byte, req.ContentLength+1)
	n, err := io.ReadFull(req.Body, body)
	if !stop() {
		return nil, context.Cause(req.Context())
	}
	closeBody(req)
	switch {
	case err == nil:
		return nil, fmt.Errorf("it is longer than its ContentLength of %d", req.ContentLength)
	case int64(n) < req.ContentLength:
		return nil, err
	}
	return body[:n], nil
}

// checkRequest refuses what http.Request.Write would change or drop in silence, or write as it is.
func checkRequest(req *http.Request) error {
	if req.URL == nil {
		return wire.Errorf(wire.BadRequest, "the request has no URL")
	}
	if req.Method != "" && !httpguts.ValidHeaderFieldName(req.Method) {
		return wire.Errorf(wire.BadRequest, "invalid method %q", req.Method)
	}
	for name, values := range req.Header {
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
