package front

import "net"

// HTTPConn is a client's connection for the HTTP server.
type HTTPConn struct {
	net.Conn          // over TLS or plain
	under    net.Conn // plain
}

// NewHTTPConn wraps c, which is under or TLS over it.
func NewHTTPConn(c, under net.Conn) *HTTPConn { return &HTTPConn{Conn: c, under: under} }

// NetConn returns the connection below TLS.
func (c *HTTPConn) NetConn() net.Conn { return c.under }

// Close leaves out the farewell of TLS, which could block.
func (c *HTTPConn) Close() error { return c.under.Close() }
