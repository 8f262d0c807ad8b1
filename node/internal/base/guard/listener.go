package guard

import (
	"errors"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"

	"imroute/node/internal/base/netconn"
)

// acceptPause follows a failed Accept, and a look for a free place.
const acceptPause = 5 * time.Millisecond

// Listener counts the connections that it accepts. Each one is a *Conn.
//
// An address may have any number of connections while places are free. When none is, newcomers wait
// until a connection ends, or a stranger has had its time and is dismissed: see OnDismiss.
type Listener struct {
	net.Listener
	Conns *Conns
	Log   *Log

	mu         sync.Mutex
	closed     bool
	dismissals sync.WaitGroup // grows under mu until closed
}

// Accept fails only when the listener is closed. Other errors mean a lack of file descriptors or
// memory. Then a stranger has to go, and Accept tries again after a pause.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		raw, err := l.Listener.Accept()
		switch {
		case err == nil:
			return l.place(raw)
		case errors.Is(err, net.ErrClosed):
			return nil, err
		}
		l.Log.Write(slog.LevelWarn, "accept", "accepting connections fails", "addr", l.Addr().String(), "err", err,
			"hint", "check the limit of open files")
		l.relieve()
		time.Sleep(acceptPause)
	}
}

// relieve dismisses a stranger. It does not wait: telling a silent one over TLS takes a second.
func (l *Listener) relieve() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return
	}
	if dismiss := l.Conns.relieve(); dismiss != nil {
		l.dismissals.Go(dismiss)
	}
}

// place waits for a place for raw.
func (l *Listener) place(raw net.Conn) (net.Conn, error) {
	for {
		l.mu.Lock()
		if l.closed {
			l.mu.Unlock()
			_ = raw.Close()
			return nil, net.ErrClosed
		}
		p, dismiss := l.Conns.tryEnter(raw.RemoteAddr(), func() { _ = raw.Close() })
		if dismiss != nil {
			l.dismissals.Go(dismiss)
		}
		l.mu.Unlock()
		if dismiss != nil {
			l.Log.Write(slog.LevelWarn, "places", "too many connections: closing one that is idle or has not logged in", "addr", l.Addr().String())
		}
		if p == nil {
			time.Sleep(acceptPause)
			continue
		}
		if proxied, ok := raw.(netconn.Proxied); ok {
			proxied.OnAddress(p.move)
		}
		return &Conn{Conn: raw, Place: p}, nil
	}
}

// Close also waits until dismissed connections have been told.
func (l *Listener) Close() error {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	err := l.Listener.Close()
	l.dismissals.Wait()
	return err
}

// Conn is a connection with its place.
type Conn struct {
	net.Conn
	*Place
}

// Trust calls Place.Trust(true) for a connection of a Listener. For any other it does nothing.
func Trust(c net.Conn) {
	if c, ok := c.(*Conn); ok {
		c.Trust(true)
	}
}

// Read notes that the peer has sent something.
func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && !c.spoke.Load() {
		c.spoke.Store(true)
	}
	return n, err
}

var (
	_ netconn.Wrapper    = (*Conn)(nil)
	_ netconn.HalfCloser = (*Conn)(nil)
	_ syscall.Conn       = (*Conn)(nil)
)

// NetConn returns the connection that c wraps.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// Close also frees the place.
func (c *Conn) Close() error {
	c.Leave()
	return c.Conn.Close()
}

// CloseWrite closes one direction, if the connection can do that.
func (c *Conn) CloseWrite() error {
	if half, ok := c.Conn.(netconn.HalfCloser); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// SyscallConn implements syscall.Conn for sockets.
func (c *Conn) SyscallConn() (syscall.RawConn, error) {
	if sc, ok := c.Conn.(syscall.Conn); ok {
		return sc.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}
