package transport

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// hungUp asks the kernel whether the peer has closed or reset c, also after bytes that are unread.
func hungUp(c net.Conn) (yes bool) {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // fails for a closed socket, whose session has ended already
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		n, err := unix.Poll(fds, 0)
		for err == unix.EINTR { //nolint:errorlint // the errno is not wrapped
			n, err = unix.Poll(fds, 0)
		}
		yes = err == nil && n > 0
	})
	return yes
}

// peek copies the unread bytes of a socket that has hung up to b, and returns their number.
func peek(c net.Conn, b []byte) (n int) {
	if raw, err := c.(syscall.Conn).SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { n, _, _ = unix.Recvfrom(int(fd), b, unix.MSG_PEEK|unix.MSG_DONTWAIT) })
	}
	return max(n, 0)
}
