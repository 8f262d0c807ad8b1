package front

import (
	"errors"
	"net"

	"imroute/node/internal/seam"
)

// HTTPConn is a client's connection for the HTTP server.
type HTTPConn struct {
	net.Conn          // over TLS or plain
	under    net.Conn // plain
	first    expecting
	mistaken func(error)
}

// NewHTTPConn wraps c, which is under or TLS over it. mistaken is told of a client that speaks another
// dialect, or fails at TLS.
func NewHTTPConn(c, under net.Conn, mistaken func(error)) *HTTPConn {
	return &HTTPConn{Conn: c, under: under, first: expecting{opening{SpeaksHTTP}, c}, mistaken: mistaken}
}

// Read fails at once for another dialect, in which the HTTP server would wait for the end of a line.
func (c *HTTPConn) Read(b []byte) (int, error) {
	n, err := c.first.Read(b)
	if _, wrong := errors.AsType[mistake](err); wrong {
		c.mistaken(err)
	}
	return n, err
}

var _ seam.Wrapper = (*HTTPConn)(nil)

// NetConn returns the connection below TLS.
func (c *HTTPConn) NetConn() net.Conn { return c.under }

// Close leaves out the farewell of TLS, which could block.
func (c *HTTPConn) Close() error { return c.under.Close() }
