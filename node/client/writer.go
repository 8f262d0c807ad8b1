package client

import (
	"net"
	"runtime"
	"syscall"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/direct"
)

// gatedConn is a TCP connection that can be written without waiting.
type gatedConn struct {
	net.Conn
	fd   syscall.RawConn
	gate direct.Gate
}

// newGatedConn returns nil for any other connection. One from Config.DialContext may do more in its Write.
func newGatedConn(conn net.Conn) *gatedConn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok || !direct.Possible {
		return nil
	}
	fd, err := tcp.SyscallConn()
	if err != nil {
		return nil
	}
	return &gatedConn{Conn: conn, fd: fd}
}

func (c *gatedConn) Write(b []byte) (int, error)            { return c.gate.Write(c, b) }
func (c *gatedConn) WriteNow(b []byte) int                  { return direct.WriteNow(c.fd, b) }
func (c *gatedConn) WriteAll(b []byte, _ bool) (int, error) { return c.Conn.Write(b) }

// sendLocked follows the queueing of one frame. It writes a lone frame itself, without waiting.
func (s *session) sendLocked() {
	if s.writing || s.dead {
		return
	}
	if s.slot != nil {
		s.sendToSlotLocked()
		return
	}
	conn := s.t.gated()
	if conn == nil || s.out.bytes > direct.MaxBytes || !s.rhythm.Alone(direct.Now()) || !conn.gate.Begin() {
		s.kickLocked()
		return
	}
	ch := s.out.take()
	n, err := s.t.write(ch.b)
	if conn.gate.End() && err == nil {
		s.writtenLocked(ch, n, nil)
		s.rhythm.Wrote(direct.Now())
		return
	}
	s.writing = true
	s.writers.Add(1)
	go s.resumeWrite(ch, n, err)
}

// sendToSlotLocked needs no writer while the connection has room, because that gathers the frames of all slots.
func (s *session) sendToSlotLocked() {
	if len(s.out.chunks) != 1 || !s.slot.TryWrite(s.out.chunks[0].b) {
		s.kickLocked()
		return
	}
	ch := s.out.take()
	s.writtenLocked(ch, len(ch.b), nil)
}

// resumeWrite is the writer after a direct write that is not complete.
func (s *session) resumeWrite(ch *chunk, n int, err error) {
	conn := s.t.gated()
	if _, failure := conn.gate.Flush(conn); failure != nil {
		n, err = 0, failure // the node lacks the end of the only frame
	}
	s.c.mu.Lock()
	s.writtenLocked(ch, n, err)
	s.c.mu.Unlock()
	s.write()
}

// kickLocked starts a writer if one is needed.
func (s *session) kickLocked() {
	if s.writing || s.dead || len(s.out.chunks) == 0 {
		return
	}
	s.writing = true
	s.writers.Add(1)
	go s.write()
}

// write writes the outbox until it is empty.
func (s *session) write() {
	defer s.writers.Done()
	runtime.Gosched() // other goroutines may add messages to the same write
	c := s.c
	c.mu.Lock()
	for !s.dead {
		ch := s.out.take()
		if ch == nil {
			break
		}
		c.mu.Unlock()
		n, err := s.t.write(ch.b)
		c.mu.Lock()
		s.writtenLocked(ch, n, err)
	}
	s.writing = false
	c.mu.Unlock()
	select {
	case <-c.closing: // everything is written, and the node closes the connection soon
		time.AfterFunc(lingerBye, func() { s.cancel(&ending{code: wire.Bye}) })
	default:
	}
}

// writtenLocked notes that n bytes of a chunk were written. An error ends the session.
func (s *session) writtenLocked(ch *chunk, n int, err error) {
	s.wrote.Store(s.c.now())
	s.out.bytes -= len(ch.b)
	s.rhythm.Gathered(ch.frames)
	s.wroteLocked(n)
	s.c.freedLocked()
	if err != nil {
		s.dead, s.unsent, s.sentOff = true, ch, n
		s.cancel(lost(err))
		return
	}
	freeChunk(ch)
}
