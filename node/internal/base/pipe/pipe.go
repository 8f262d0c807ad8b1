// Package pipe is net.Pipe for connections that are mostly idle: a reader needs no goroutine to wait.
package pipe

import (
	"net"
	"sync"
	"time"
)

// Conn is one end of a pipe.
type Conn struct {
	net.Conn
	peer *Conn

	mu     sync.Mutex
	unread int    // bytes that the peer is writing
	awake  bool   // the pipe is closed or has had a read deadline, which only Read can report
	resume func() // of the parked reader
}

// New returns both ends of a pipe.
func New() (a, b *Conn) {
	a, b = new(Conn), new(Conn)
	a.Conn, b.Conn = net.Pipe()
	a.peer, b.peer = b, a
	return a, b
}

// Park reports whether Read would wait. If so, the reader must return, and resume runs on a new goroutine
// when there is a reason to read again.
func (c *Conn) Park(resume func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unread > 0 || c.awake {
		return false
	}
	c.resume = resume
	return true
}

// note changes the state, and resumes the reader if that is due.
func (c *Conn) note(unread int, awake bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unread += unread
	c.awake = c.awake || awake
	if c.resume != nil && (c.unread > 0 || c.awake) {
		go c.resume()
		c.resume = nil
	}
}

func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.note(-n, false)
	return n, err
}

func (c *Conn) Write(b []byte) (int, error) {
	c.peer.note(len(b), false)
	n, err := c.Conn.Write(b)
	c.peer.note(n-len(b), false)
	return n, err
}

func (c *Conn) Close() error {
	err := c.Conn.Close()
	c.note(0, true)
	c.peer.note(0, true)
	return err
}

func (c *Conn) SetDeadline(t time.Time) error {
	defer c.note(0, !t.IsZero())
	return c.Conn.SetDeadline(t)
}

func (c *Conn) SetReadDeadline(t time.Time) error {
	defer c.note(0, !t.IsZero())
	return c.Conn.SetReadDeadline(t)
}
