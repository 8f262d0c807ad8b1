package hold

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"

	"imroute/node/internal/base/netconn"
)

var _ netconn.Stream = (*local)(nil)

// local is one end of a stream within this process. It reads from the embedded connection. It has no buffer, so
// nothing is under way once either end has closed.
type local struct {
	net.Conn
	out    net.Conn
	writes atomic.Int32 // running calls of Write
	closed atomic.Bool
	*localStream
}

// localStream is what both ends share.
type localStream struct {
	cut   atomic.Bool
	ended context.Context
	end   context.CancelFunc
}

// pipe returns both ends of a stream.
func pipe() (a, b *local) {
	aToB, bFromA := net.Pipe()
	bToA, aFromB := net.Pipe()
	both := &localStream{}
	both.ended, both.end = context.WithCancel(context.Background())
	return &local{Conn: aFromB, out: aToB, localStream: both}, &local{Conn: bFromA, out: bToA, localStream: both}
}

func (l *local) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	return n, l.explain(err)
}

func (l *local) Write(b []byte) (int, error) {
	l.writes.Add(1)
	defer l.writes.Add(-1)
	n, err := l.out.Write(b)
	return n, l.explain(err)
}

// explain gives the errors of a stream between two processes.
func (l *local) explain(err error) error {
	switch {
	case err != io.EOF && err != io.ErrClosedPipe:
		return err
	case l.cut.Load():
		return ErrCut
	case l.closed.Load():
		return net.ErrClosed
	}
	return err
}

// CloseWrite cuts the stream if a Write is blocked, because the reader would miss the rest of that.
func (l *local) CloseWrite() error {
	if l.writes.Load() > 0 {
		l.cut.Store(true)
	}
	return l.out.Close()
}

func (l *local) Close() error {
	defer l.end()
	if l.closed.Swap(true) {
		return nil
	}
	return errors.Join(l.CloseWrite(), l.Conn.Close())
}

func (l *local) Abort() {
	if !l.closed.Load() {
		l.cut.Store(true)
		_ = l.Close()
	}
}

func (l *local) Ended() context.Context             { return l.ended }
func (l *local) SetWriteDeadline(t time.Time) error { return l.out.SetWriteDeadline(t) }

func (l *local) SetDeadline(t time.Time) error {
	return errors.Join(l.SetReadDeadline(t), l.SetWriteDeadline(t))
}
