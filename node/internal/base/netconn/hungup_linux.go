package netconn

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// HungUp asks the kernel whether the peer has closed or reset c, also after bytes that are unread.
func HungUp(c net.Conn) (yes bool) {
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
