package transport

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/netconn"
)

// HTTPConn is a client's connection for the HTTP server.
type HTTPConn struct {
	net.Conn // over TLS or plain
	stream   *Stream
	first    expecting
	refused  func(*wire.Error)

	accepted time.Time
	limit    time.Duration
	settled  atomic.Bool // the client has got an answer, or refused was called
}

// NewHTTPConn wraps s. refused is told of a client that speaks another dialect, fails at TLS, or has sent no
// request after limit, which is the HTTP server's time-out.
func NewHTTPConn(s *Stream, limit time.Duration, refused func(*wire.Error)) *HTTPConn {
	return &HTTPConn{
		Conn: s.top(), stream: s, first: expecting{opening{SpeaksHTTP}, s.top()},
		refused: refused, accepted: time.Now(), limit: limit,
	}
}

// Read fails at once for another dialect, in which the HTTP server would wait for the end of a line.
func (c *HTTPConn) Read(b []byte) (int, error) {
	n, err := c.first.Read(b)
	var why *wire.Error
	switch {
	case errors.Is(err, wire.ErrMalformed):
		why = wire.Errorf(wire.ProtocolError, "%v", err)
	case errors.Is(err, os.ErrDeadlineExceeded) && time.Since(c.accepted) >= c.limit:
		why = wire.Errorf(wire.LoginTimeout, "no HTTP request within %v", c.limit)
	}
	if why != nil && !c.settled.Swap(true) {
		c.refused(why)
	}
	return n, err
}

func (c *HTTPConn) Write(b []byte) (int, error) {
	c.settled.Store(true)
	return c.Conn.Write(b)
}

var _ netconn.Wrapper = (*HTTPConn)(nil)

// NetConn returns the connection below TLS.
func (c *HTTPConn) NetConn() net.Conn { return c.stream.raw.Conn }

// Close leaves out the farewell of TLS, which could block.
func (c *HTTPConn) Close() error { return c.stream.raw.Conn.Close() }
