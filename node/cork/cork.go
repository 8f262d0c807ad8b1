// Package cork is not for users. It holds back what is written to a connection, so that several
// small writes become one system call. Nodes and the SDK no longer need it; it stays for programs
// that import it.
package cork

import (
	"net"
	"sync"
)

// Conn is a connection that can be corked. Several goroutines may write.
type Conn struct {
	net.Conn

	mu   sync.Mutex // held during writes too, so that nothing overtakes the held bytes
	held []byte
	on   bool
}

// Write holds b back between Cork and Uncork.
func (c *Conn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.on {
		c.held = append(c.held, b...)
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// Cork begins to hold writes back. room is memory for them and may be nil.
func (c *Conn) Cork(room []byte) {
	c.mu.Lock()
	c.held, c.on = room, true
	c.mu.Unlock()
}

// Held returns the number of bytes held back.
func (c *Conn) Held() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.held)
}

// Uncork writes what was held back and returns the number of bytes written.
func (c *Conn) Uncork() (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	held := c.held
	c.held, c.on = nil, false
	if len(held) == 0 {
		return 0, nil
	}
	return c.Conn.Write(held)
}
