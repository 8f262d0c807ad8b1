//go:build unix

package wire

import (
	"io"
	"net"
	"syscall"
)

// LazyConn is a LazyReader for a plain socket. Only one goroutine at a time may use it.
type LazyConn struct {
	net.Conn
	raw  syscall.RawConn
	try  func(fd uintptr) bool // the method tryRead, stored to avoid an allocation for each read
	size int
	buf  *Buffer
	n    int
	err  error
}

// NewLazyConn returns nil if c is not a plain socket, for example a TLS connection. Deadlines and
// Close work as with Read.
func NewLazyConn(c net.Conn) *LazyConn {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return nil
	}
	l := &LazyConn{Conn: c, raw: raw}
	l.try = l.tryRead
	return l
}

var _ LazyReader = (*LazyConn)(nil)

// ReadLazily implements LazyReader.
func (l *LazyConn) ReadLazily(size int) (*Buffer, int, error) {
	l.size, l.n, l.err = size, 0, nil
	waited := l.raw.Read(l.try)
	buf, n, err := l.buf, l.n, l.err
	l.buf = nil
	switch {
	case n > 0:
		return buf, n, nil
	case waited != nil:
		err = waited
	case err == nil:
		err = io.EOF
	}
	buf.Release()
	return nil, 0, err
}

// SocketReader is a connection that gives a LazyConn its own system call, in place of syscall.Read.
type SocketReader interface {
	ReadSocket(fd uintptr, b []byte) (int, error)
}

func (l *LazyConn) read(fd uintptr) (int, error) {
	if own, ok := l.Conn.(SocketReader); ok {
		return own.ReadSocket(fd, l.buf.B)
	}
	return syscall.Read(int(fd), l.buf.B)
}

// tryRead reads without waiting. It returns false if there is nothing to read yet, and then holds
// no buffer.
func (l *LazyConn) tryRead(fd uintptr) bool {
	l.buf = GetBuffer(l.size)
	for {
		l.n, l.err = l.read(fd)
		if l.err != syscall.EINTR { //nolint:errorlint // the errno is not wrapped
			break
		}
	}
	l.n = max(l.n, 0)
	if l.err == syscall.EAGAIN { //nolint:errorlint // errors.Is costs time for each read
		l.buf.Release()
		l.buf = nil
		return false
	}
	return true
}
