package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"syscall"

	"imroute/mesh/wire"
	"imroute/node/internal/base/netconn"
)

// Listener returns l, with a *Conn for each connection from a trusted proxy.
func (t Trusted) Listener(l net.Listener) net.Listener {
	if len(t) == 0 {
		return l
	}
	return &listener{l, t}
}

type listener struct {
	net.Listener
	trusted Trusted
}

func (l *listener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	peer, ok := parseAddress(raw.RemoteAddr().String())
	if !ok || !l.trusted.has(peer.Addr()) {
		return raw, nil
	}
	c := &Conn{Conn: raw, trusted: l.trusted}
	c.remote.Store(&peer)
	return c, nil
}

// Conn is a connection from a trusted proxy, which may begin with a header of the PROXY protocol.
// The first Read takes that header off, so a silent proxy holds up no other connection.
type Conn struct {
	net.Conn
	trusted Trusted
	remote  atomic.Pointer[address]
	moved   func(net.Addr) // see OnAddress

	// Owned by the reader.
	begun bool   // the header has been read, or there is none
	early []byte // read but not yet returned
}

var (
	_ netconn.Proxied    = (*Conn)(nil)
	_ netconn.HalfCloser = (*Conn)(nil)
	_ syscall.Conn       = (*Conn)(nil)
)

// Of returns the *Conn that c is or wraps, or nil.
func Of(c net.Conn) *Conn {
	for {
		switch outer := c.(type) {
		case *Conn:
			return outer
		case netconn.Wrapper:
			c = outer.NetConn()
		default:
			return nil
		}
	}
}

// RemoteAddr returns the client's address once that is known, and the proxy's before.
func (c *Conn) RemoteAddr() net.Addr { return *c.remote.Load() }

// OnAddress has f called when the client's address becomes known. Call it before the first Read.
func (c *Conn) OnAddress(f func(net.Addr)) { c.moved = f }

func (c *Conn) setRemote(a address) {
	c.remote.Store(&a)
	if c.moved != nil {
		c.moved(a)
	}
}

// Begin reads the header unless that is done. It returns how many of the client's bytes it has read
// ahead. When Read has returned those, the socket may be read directly.
func (c *Conn) Begin() (ahead int, err error) {
	for !c.begun {
		client, size, err := parseHeader(c.early)
		switch {
		case errors.Is(err, errShort):
			c.early = slices.Grow(c.early, maxLine)
			n, err := c.Conn.Read(c.early[len(c.early):cap(c.early)])
			c.early = c.early[:len(c.early)+n]
			if n == 0 && err != nil {
				return 0, err
			}
		case err != nil:
			return 0, fmt.Errorf("%w: header of the PROXY protocol: %w", wire.ErrMalformed, err)
		default:
			c.begun = true
			c.skip(size)
			if client.IsValid() {
				c.setRemote(client)
			}
		}
	}
	return len(c.early), nil
}

func (c *Conn) skip(n int) {
	if c.early = c.early[n:]; len(c.early) == 0 {
		c.early = nil // an idle connection keeps no buffer
	}
}

func (c *Conn) Read(b []byte) (int, error) {
	ahead, err := c.Begin()
	if err != nil {
		return 0, err
	}
	if ahead == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.early)
	c.skip(n)
	return n, nil
}

// CloseWrite closes one direction, if the connection can do that.
func (c *Conn) CloseWrite() error {
	if half, ok := c.Conn.(netconn.HalfCloser); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// SyscallConn implements syscall.Conn for sockets. See Begin.
func (c *Conn) SyscallConn() (syscall.RawConn, error) {
	if sc, ok := c.Conn.(syscall.Conn); ok {
		return sc.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

type connKey struct{}

// WithConn is an http.Server's ConnContext. Handler and Settle need it.
func WithConn(ctx context.Context, c net.Conn) context.Context {
	if proxied := Of(c); proxied != nil {
		return context.WithValue(ctx, connKey{}, proxied)
	}
	return ctx
}

func (c *Conn) clientOf(r *http.Request) address {
	return c.trusted.forwardedFor(*c.remote.Load(), r.Header.Values("X-Forwarded-For"))
}

// Handler passes requests to h with the client's address in RemoteAddr. One connection of a proxy
// may carry the requests of many clients.
func Handler(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, ok := r.Context().Value(connKey{}).(*Conn); ok {
			r = r.WithContext(r.Context()) // a copy
			r.RemoteAddr = c.clientOf(r).String()
		}
		h.ServeHTTP(w, r)
	})
}

// Settle gives the connection of r to the client of r permanently, as a WebSocket needs it.
func Settle(r *http.Request) {
	if c, ok := r.Context().Value(connKey{}).(*Conn); ok {
		c.setRemote(c.clientOf(r))
	}
}
