package transport

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// peek copies the unread bytes of a socket that has hung up to b, and returns their number.
func peek(c net.Conn, b []byte) (n int) {
	if raw, err := c.(syscall.Conn).SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { n, _, _ = unix.Recvfrom(int(fd), b, unix.MSG_PEEK|unix.MSG_DONTWAIT) })
	}
	return max(n, 0)
}
