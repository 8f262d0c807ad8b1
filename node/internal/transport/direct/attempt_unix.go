//go:build unix

package direct

import (
	"os"
	"sync"
	"syscall"
)

// Possible says whether this system can write without waiting.
const Possible = true

// attempt is one system call that writes.
type attempt struct {
	try     func(fd uintptr) bool // the method tryOnce, stored to avoid an allocation for each write
	b       []byte
	n       int
	err     error
	mayWait bool
	waited  bool
}

var attempts = sync.Pool{New: func() any {
	a := new(attempt)
	a.try = a.tryOnce
	return a
}}

// tryOnce returns false to wait for room.
func (a *attempt) tryOnce(fd uintptr) bool {
	if a.waited {
		return true
	}
	switch n, err := write(fd, a.b); err { //nolint:errorlint // the errno is not wrapped
	case nil:
		a.n = n
	case syscall.EAGAIN:
		a.waited = a.mayWait
	case syscall.EINTR:
	default:
		a.err = os.NewSyscallError("write", err)
	}
	return !a.waited
}

func attemptWrite(socket syscall.RawConn, b []byte, mayWait bool) (int, error) {
	a := attempts.Get().(*attempt)
	a.b, a.mayWait = b, mayWait
	err := socket.Write(a.try)
	if a.err != nil {
		err = a.err
	}
	n := a.n
	*a = attempt{try: a.try}
	attempts.Put(a)
	return n, err
}

// WriteOrWait writes as much as the socket has room for. If it has none, WriteOrWait waits for room or for
// the deadline, and writes nothing.
func WriteOrWait(socket syscall.RawConn, b []byte) (int, error) { return attemptWrite(socket, b, true) }

// WriteNow implements Socket.WriteNow. An error is left to the write that follows.
func WriteNow(socket syscall.RawConn, b []byte) int {
	n, _ := attemptWrite(socket, b, false)
	return n
}

// Unread reports whether bytes wait in a socket. It does not disturb a goroutine that reads.
func Unread(socket syscall.RawConn) (unread bool) {
	_ = socket.Control(func(fd uintptr) { // a closed socket has none
		var b [1]byte
		n, _, _ := syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK)
		unread = n > 0
	})
	return unread
}
