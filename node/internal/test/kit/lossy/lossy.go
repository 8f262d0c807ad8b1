// Package lossy gives tests a network on which a client's requests arrive and their answers do not.
package lossy

import (
	"context"
	"net"
	"sync"
)

// Network dials for one client. Its methods are safe for concurrent use.
type Network struct {
	Dial func(ctx context.Context, network, addr string) (net.Conn, error) // nil: a net.Dialer

	mu     sync.Mutex
	losing bool
	conns  []net.Conn
}

// DialContext is for the client's configuration.
func (n *Network) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	dial := n.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	c, err := dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns = append(n.conns, c)
	return &conn{Conn: c, network: n}, nil
}

// LoseAnswers drops all that the client would read, until Recover.
func (n *Network) LoseAnswers() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.losing = true
}

// Recover breaks the connections so far. New ones work.
func (n *Network) Recover() {
	n.mu.Lock()
	broken := n.conns
	n.losing, n.conns = false, nil
	n.mu.Unlock()
	for _, c := range broken {
		_ = c.Close() // the client may have closed it
	}
}

type conn struct {
	net.Conn
	network *Network
	deaf    bool // it has dropped bytes, so later ones make no sense
}

func (c *conn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		c.network.mu.Lock()
		c.deaf = c.deaf || c.network.losing
		c.network.mu.Unlock()
		switch {
		case !c.deaf:
			return n, err
		case err != nil:
			return 0, err
		}
	}
}
