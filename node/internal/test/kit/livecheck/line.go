package livecheck

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
)

// Line is the network link of a client. Several goroutines may call its methods.
type Line struct {
	Dial func(ctx context.Context, network, addr string) (net.Conn, error) // nil: a net.Dialer

	opened atomic.Int64 // connections so far

	mu    sync.Mutex
	down  bool
	conns []*conn
}

type conn struct {
	net.Conn
	deaf atomic.Bool
}

func (c *conn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if !c.deaf.Load() {
			return n, err
		}
		if err != nil {
			return 0, err
		}
	}
}

// DialContext is for client.Config.
func (l *Line) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	dial := l.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	opened, err := dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down {
		return nil, errors.Join(errors.New("the line is down"), opened.Close())
	}
	l.opened.Add(1)
	c := &conn{Conn: opened}
	l.conns = append(l.conns, c)
	return c, nil
}

// Deafen loses what nodes write to the open connections, and refuses new ones. The nodes do not notice.
func (l *Line) Deafen() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = true
	for _, c := range l.conns {
		c.deaf.Store(true)
	}
}

// Cut closes the connections, and refuses new ones.
func (l *Line) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		_ = c.Close() // the client may have closed it
	}
	l.down, l.conns = true, nil
}

// Restore allows new connections.
func (l *Line) Restore() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = false
}
