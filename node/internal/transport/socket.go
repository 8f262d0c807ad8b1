package transport

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"imroute/node/internal/base/netconn"
	"imroute/node/internal/transport/direct"
)

// socket is the lowest layer of every transport, below TLS and WebSocket. It tells the session when
// bytes arrive, and continues a write for as long as the session allows it. The layers above see a
// deadline only when the write has failed for good.
type socket struct {
	net.Conn
	writer  systemWriter
	fd      syscall.RawConn // nil: Conn is no socket of the system
	session Session         // nil while the HTTP server has the connection
	gate    direct.Gate     // only used with fd
	sent    atomic.Uint32   // bytes that Conn has accepted; wraps around
	bare    bool            // owned by the reader: it may use fd

	// These belong to Stream, which is a size class smaller with them here.
	torn bool // owned by the writer: a write ended inside a frame
	held bool // see HoldOpen
}

var (
	_ netconn.Wrapper = (*socket)(nil)
	_ syscall.Conn    = (*socket)(nil)
)

func (k *socket) open(c net.Conn) {
	k.Conn = c
	if system, ok := c.(syscall.Conn); ok {
		if fd, err := system.SyscallConn(); err == nil {
			k.fd = fd
		}
	}
}

func (k *socket) NetConn() net.Conn { return k.Conn }

func (k *socket) SyscallConn() (syscall.RawConn, error) {
	if k.fd == nil {
		return nil, errors.ErrUnsupported
	}
	return k.fd, nil
}

func (k *socket) Read(b []byte) (int, error) {
	n, err := k.read(b)
	if n > 0 && k.session != nil {
		k.session.Heard(n)
	}
	return n, err
}

func (k *socket) Write(b []byte) (int, error) {
	if k.fd == nil {
		return k.WriteAll(b, false)
	}
	return k.gate.Write(k, b)
}

// WriteNow implements direct.Socket.
func (k *socket) WriteNow(b []byte) int {
	n := direct.WriteNow(k.fd, b)
	k.sent.Add(uint32(n))
	return n
}

// WriteAll asks the session after each wait whether it may go on. A deadline alone would not do: after
// a pause of the process, the runtime may report room in the socket before it runs its timers.
func (k *socket) WriteAll(b []byte, resumed bool) (int, error) {
	if resumed && !k.mayGoOn(0) {
		return 0, os.ErrDeadlineExceeded
	}
	n, err := k.step(b)
	if n == len(b) {
		return n, err
	}
	taken, _ := k.progress()
	moved := time.Now()
	for n < len(b) && (err == nil || k.canContinue(err)) {
		if now, _ := k.progress(); now != taken {
			taken, moved = now, time.Now()
		}
		if !k.mayGoOn(time.Since(moved)) {
			return n, os.ErrDeadlineExceeded
		}
		var more int
		more, err = k.step(b[n:])
		n += more
	}
	return n, err
}

// canContinue reports whether a step has only met its deadline, and its count is exact.
func (k *socket) canContinue(err error) bool {
	return k.session != nil && errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, errAbandoned)
}

func (k *socket) mayGoOn(stalled time.Duration) bool {
	return k.session == nil || k.session.MayGoOn(stalled)
}

// resume precedes each further write for the same frames.
func (k *socket) resume() error {
	if !k.mayGoOn(0) {
		return os.ErrDeadlineExceeded
	}
	return nil
}

// step writes as much as the socket has room for. If it has none, step waits for room or for the
// deadline, and writes nothing. A connection that is no socket writes until the deadline.
func (k *socket) step(b []byte) (n int, err error) {
	n, err = k.writer.step(k, b)
	k.sent.Add(uint32(n))
	return n, err
}

// progress implements Transport.Progress.
func (k *socket) progress() (taken uint32, waiting int) {
	taken = k.sent.Load()
	if k.fd != nil {
		waiting = unacknowledged(k.fd)
	}
	return taken - uint32(waiting), waiting
}
