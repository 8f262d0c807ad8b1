package front

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/guard"
	"imroute/node/internal/proxy"
	"imroute/node/internal/seam"
)

// lingerBytes bounds what is read and dropped from a client that goes on talking after its kick.
const lingerBytes = 1 << 20

// Stream is the Transport over a stream of bytes: TCP, TLS or a pipe.
type Stream struct {
	nc      net.Conn // raw, or TLS over raw
	raw     net.Conn
	session Session
	heard   atomic.Bool // something was read, so a TLS handshake is complete; for TLS only
	torn    bool        // owned by the writer: a write ended inside a frame
	held    bool        // see HoldOpen
}

// NewStream wraps an accepted connection. With conf, the client must speak TLS.
func NewStream(raw net.Conn, conf *tls.Config) *Stream {
	s := &Stream{nc: raw, raw: raw}
	if conf != nil {
		s.nc = tls.Server(raw, conf)
	}
	return s
}

func (s *Stream) plain() bool { return s.nc == s.raw }

// Reader returns the client's bytes. For a plain socket it is a wire.LazyReader. Call it once.
func (s *Stream) Reader() io.Reader {
	if !s.plain() {
		return (*streamReader)(s)
	}
	lazy := wire.NewLazyConn(s.raw)
	if lazy == nil {
		return (*streamReader)(s)
	}
	if from := proxy.Of(s.raw); from != nil {
		return &proxiedReader{lazy, from}
	}
	return lazy
}

// proxiedReader reads the socket directly once the proxy's header is out of the way.
type proxiedReader struct {
	*wire.LazyConn
	from *proxy.Conn
}

var _ wire.LazyReader = (*proxiedReader)(nil)

func (r *proxiedReader) ReadLazily(size int) (*wire.Buffer, int, error) {
	ahead, err := r.from.Begin()
	if err != nil {
		return nil, 0, err
	}
	if ahead == 0 {
		return r.LazyConn.ReadLazily(size)
	}
	buf := wire.GetBuffer(size)
	n, _ := r.from.Read(buf.B) // from memory
	return buf, n, nil
}

type streamReader Stream

func (s *streamReader) Read(b []byte) (int, error) {
	n, err := s.nc.Read(b)
	if n > 0 {
		s.heard.Store(true)
	}
	return n, err
}

func (s *Stream) Attach(session Session) {
	s.session = session
	guard.OnDismiss(s.raw, session.Dismiss)
}

func (s *Stream) Trust() { guard.Trust(s.raw) }

func (s *Stream) Write(buf []byte, _ Frames) (int, error) {
	n, err := s.nc.Write(buf)
	// TLS cannot go on after a time-out.
	for errors.Is(err, os.ErrDeadlineExceeded) && s.plain() && s.session.MayGoOn() {
		var more int
		more, err = s.nc.Write(buf[n:])
		n += more
	}
	if err != nil {
		s.writeFailed(n, err)
	}
	return n, err
}

// writeFailed notes a write that may have ended inside a frame. TLS refuses to continue even if
// nothing was written.
func (s *Stream) writeFailed(n int, err error) {
	if n > 0 || !s.plain() || !errors.Is(err, os.ErrDeadlineExceeded) {
		s.torn = true
	}
}

func (s *Stream) Writable() bool { return !s.torn && (s.plain() || s.heard.Load()) }

func (s *Stream) HungUp() bool { return hungUp(s.raw) }

func (s *Stream) SetReadDeadline(t time.Time)  { _ = s.raw.SetReadDeadline(t) }
func (s *Stream) SetWriteDeadline(t time.Time) { _ = s.raw.SetWriteDeadline(t) }
func (s *Stream) Interrupt()                   { _ = s.raw.SetDeadline(longAgo) }

func (s *Stream) Linger(code wire.Code, most time.Duration) {
	if code == wire.Bye && s.plain() {
		return // the client sends nothing after bye, so closing cannot reset the connection
	}
	if s.held {
		s.outlastTalk(most)
	}
	until := time.Now().Add(most)
	_ = s.raw.SetDeadline(until)
	if h, ok := s.nc.(seam.HalfCloser); ok {
		_ = h.CloseWrite()
	}
	_ = s.raw.SetDeadline(until) // TLS has set its own for its farewell
	// Closing with unread bytes would reset the connection, and the client might lose the last
	// words.
	_, _ = io.Copy(io.Discard, io.LimitReader(s.raw, lingerBytes))
}

// Close leaves out the farewell of TLS, which waits for the client.
func (s *Stream) Close() { _ = s.raw.Close() }

func (s *Stream) Remote() string { return s.raw.RemoteAddr().String() }
