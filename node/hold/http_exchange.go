package hold

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"sync/atomic"
	"time"
)

// exchange is one request and its response on a connection. It is the response's body, and gives the connection back to
// the pool at the end of that.
type exchange struct {
	pool *connPool
	conn *clientConn

	ctx      context.Context
	stop     func() bool           // keeps the end of ctx from cutting the connection
	written  chan struct{}         // closed when the request's body has been written; nil: it has none
	writeErr atomic.Pointer[error] // a fault of the request, such as an error of its body

	body      io.Reader
	unread    atomic.Int64 // of the body; negative if its length is unknown
	keepAlive bool
	reading   atomic.Bool
	end       atomic.Pointer[error] // what Read returns once the connection is no longer ours
}

// run sends a request, and waits for the head of its response. It closes the request's body.
func (e *exchange) run(req *http.Request) (*http.Response, error) {
	e.ctx = req.Context()
	e.stop = context.AfterFunc(e.ctx, e.conn.Abort)
	if req.Body == nil {
		e.write(req)
	} else { // the handler may answer before it has read the body
		e.written = make(chan struct{})
		go func() {
			defer close(e.written)
			e.write(req)
		}()
	}
	resp, err := e.readHead(req)
	if err != nil {
		return nil, e.finish(e.explain(err))
	}
	e.keepAlive = !resp.Close && !req.Close
	switch {
	case resp.StatusCode == http.StatusSwitchingProtocols:
		e.stop()
		resp.Body = upgraded{e.conn}
	case resp.Body == http.NoBody:
		_ = e.finish(io.EOF)
	default:
		e.unread.Store(resp.ContentLength)
		e.body, resp.Body = resp.Body, e
	}
	return resp, nil
}

// write leaves an error of the connection to the reader, which may still find a response.
func (e *exchange) write(req *http.Request) {
	c := e.conn
	err := req.Write(c.out)
	if err == nil {
		err = c.out.Flush()
	}
	if err != nil && !c.broken {
		e.writeErr.Store(&err)
		c.Abort() // the handler must not take the body for complete
	}
}

func (e *exchange) readHead(req *http.Request) (*http.Response, error) {
	if _, err := e.conn.in.Peek(1); err == io.EOF {
		return nil, errNotBegun
	} else if err != nil {
		return nil, err
	}
	for {
		resp, err := http.ReadResponse(e.conn.in, req)
		if err != nil || resp.StatusCode >= http.StatusOK || resp.StatusCode == http.StatusSwitchingProtocols {
			return resp, err
		}
		if trace := httptrace.ContextClientTrace(e.ctx); trace != nil && trace.Got1xxResponse != nil { // a reverse proxy forwards it
			if err := trace.Got1xxResponse(resp.StatusCode, textproto.MIMEHeader(resp.Header)); err != nil {
				return nil, err
			}
		}
	}
}

// explain replaces an error of the connection with the reason for which this side has cut it.
func (e *exchange) explain(err error) error {
	switch cause := e.writeErr.Load(); {
	case err == io.EOF:
		return err
	case e.ctx.Err() != nil:
		return context.Cause(e.ctx)
	case cause != nil:
		return *cause
	}
	return err
}

func (e *exchange) Read(b []byte) (int, error) {
	e.reading.Store(true)
	defer e.reading.Store(false)
	if end := e.end.Load(); end != nil {
		return 0, *end
	}
	n, err := e.body.Read(b)
	e.unread.Add(-int64(n))
	if err != nil {
		err = e.finish(e.explain(err))
	}
	return n, err
}

// Close keeps the connection if the rest of the body has already arrived. Otherwise it cuts the connection, which ends
// the handler's context. It may be called during a Read.
func (e *exchange) Close() error {
	closed := http.ErrBodyReadAfterClose
	if !e.end.CompareAndSwap(nil, &closed) {
		return nil
	}
	complete := false
	if !e.reading.Load() { // a later Read sees the end
		if unread := e.unread.Load(); unread >= 0 && unread <= int64(e.conn.in.Buffered()) {
			_, err := e.conn.in.Discard(int(unread))
			complete = err == nil
		}
	}
	e.release(complete)
	return nil
}

// finish ends the exchange with io.EOF or another error, unless it has ended. It returns the first reason.
func (e *exchange) finish(why error) error {
	if e.end.CompareAndSwap(nil, &why) {
		e.release(why == io.EOF)
	}
	return *e.end.Load()
}

func (e *exchange) release(complete bool) {
	switch uncut := e.stop(); {
	case !uncut || !complete || !e.awaitWritten():
		e.conn.Abort()
	case e.keepAlive && !e.conn.broken && e.conn.in.Buffered() == 0:
		e.pool.put(e.conn)
	default:
		_ = e.conn.Close()
	}
}

// writerWait is how long a complete response waits for the goroutine that writes the request, which may just have
// written its last byte.
const writerWait = 50 * time.Millisecond

func (e *exchange) awaitWritten() bool {
	if e.written == nil {
		return true
	}
	select {
	case <-e.written:
		return true
	case <-time.After(writerWait):
		return false
	}
}

// upgraded is the body of a response with status 101: the stream itself, which the caller now owns.
type upgraded struct{ conn *clientConn }

func (u upgraded) Read(b []byte) (int, error)  { return u.conn.in.Read(b) }
func (u upgraded) Write(b []byte) (int, error) { return u.conn.Stream.Write(b) }
func (u upgraded) CloseWrite() error           { return u.conn.CloseWrite() }
func (u upgraded) Close() error                { return u.conn.Close() }
