package transport

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/netconn"
)

// lingerBytes bounds what is read and dropped from a client that goes on talking after its kick.
const lingerBytes = 1 << 20

// Stream is the Transport over a stream of bytes: TCP, TLS or a pipe.
type Stream struct {
	raw socket
	tls *secure // over raw; nil: there is no encryption
}

// NewStream wraps an accepted connection. With conf, the client must speak TLS.
func NewStream(raw net.Conn, conf *tls.Config) *Stream { return Encryption{Config: conf}.Stream(raw) }

// Stream wraps an accepted connection.
func (e Encryption) Stream(raw net.Conn) *Stream {
	s := new(Stream)
	s.raw.open(raw)
	if e.Config != nil {
		s.tls = newSecure(&s.raw, e)
	}
	return s
}

func (s *Stream) plain() bool { return s.tls == nil }

// top returns the connection that carries the client's own bytes.
func (s *Stream) top() net.Conn {
	if s.plain() {
		return &s.raw
	}
	return s.tls
}

// Reader returns the client's bytes. For a plain socket it is a wire.LazyReader. Call it once.
func (s *Stream) Reader() io.Reader {
	if !s.plain() {
		return s.tls
	}
	return s.raw.reader()
}

func (s *Stream) Attach(session Session) {
	guard.OnDismiss(s.raw.Conn, session.Dismiss)
	if c, ok := s.raw.Conn.(*guard.Conn); ok && c.Dismissed() {
		_ = c.Close() // the goroutine of guard.DismissHTTP may be using the socket, and reads its session
		return
	}
	s.raw.session = session
}

func (s *Stream) Trust() {
	guard.Trust(s.raw.Conn)
	if s.raw.fd != nil {
		limitUnsent(s.raw.fd, true)
	}
}

func (s *Stream) Write(buf []byte, frames Frames) (int, error) {
	n, err := s.top().Write(buf)
	if tail := frames.Tail(); tail != nil && err == nil {
		var more int
		more, err = s.writeTail(tail)
		n += more
	}
	if err != nil {
		s.writeFailed(n, err)
	}
	return n, err
}

// writeFailed notes a write that may have ended inside a frame. TLS has lost records even if nothing
// was written.
func (s *Stream) writeFailed(n int, err error) {
	if n > 0 || !s.plain() || !errors.Is(err, os.ErrDeadlineExceeded) {
		s.raw.torn = true
	}
}

func (s *Stream) Writable() bool { return !s.raw.torn && (s.plain() || s.tls.heard.Load()) }

func (s *Stream) Progress() (taken uint32, waiting int) { return s.raw.progress() }

func (s *Stream) HungUp() bool { return netconn.HungUp(&s.raw) }

func (s *Stream) SetReadDeadline(t time.Time)  { _ = s.raw.SetReadDeadline(t) }
func (s *Stream) SetWriteDeadline(t time.Time) { _ = s.raw.SetWriteDeadline(t) }
func (s *Stream) Interrupt()                   { _ = s.raw.SetDeadline(longAgo) }

func (s *Stream) Linger(code wire.Code, most time.Duration) {
	if code == wire.Bye && s.plain() {
		return // the client sends nothing after bye, so closing cannot reset the connection
	}
	if s.raw.held {
		s.outlastTalk(most)
	}
	until := time.Now().Add(most)
	_ = s.raw.SetDeadline(until)
	if !s.plain() {
		_ = s.tls.CloseWrite()
	} else if h, ok := s.raw.Conn.(netconn.HalfCloser); ok {
		_ = h.CloseWrite()
	}
	_ = s.raw.SetDeadline(until) // TLS has set its own for its farewell
	// Closing with unread bytes would reset the connection, and the client might lose the last
	// words.
	_, _ = io.Copy(io.Discard, io.LimitReader(s.raw.Conn, lingerBytes))
}

// Close leaves out the farewell of TLS, which waits for the client.
func (s *Stream) Close() { _ = s.raw.Close() }

func (s *Stream) Remote() string { return s.raw.RemoteAddr().String() }
