// Package netconn names the methods that some connections have beside those of net.Conn, and asks the kernel about a socket.
package netconn

import (
	"context"
	"net"
)

// Stream completes the net.Conn of a stream between holders. Packages mesh and hold make those.
type Stream interface {
	net.Conn
	HalfCloser
	// CloseRead ends the other side's direction, and drops what is unread. That side's writes fail as after Close.
	CloseRead() error
	// Abort ends both directions at once. The other side gets an error.
	Abort()
	// Ended returns a context that ends when nothing is under way any more: each side has read all that the other has
	// written or has closed the stream, or the stream was cut. Only after a cut is its cause another than context.Canceled.
	Ended() context.Context
}

// Abort aborts a Stream.
func Abort(stream net.Conn) { stream.(Stream).Abort() }

// HalfCloser is a connection that can end its own direction, as a *net.TCPConn can.
type HalfCloser interface{ CloseWrite() error }

// Wrapper is a connection on top of another one, as a *tls.Conn is.
type Wrapper interface{ NetConn() net.Conn }

// Proxied is a connection that learns its client's address after it was accepted.
type Proxied interface{ OnAddress(func(net.Addr)) }
