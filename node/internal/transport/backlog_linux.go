package transport

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// mostUnsent bounds the bytes that wait in the kernel for their turn on the line. Bytes in flight do
// not count, so a long and fast line is not slowed down. Without a bound, the kernel takes megabytes,
// which neither a pong can overtake nor the fence hold back.
const mostUnsent = 128 << 10

const limitsUnsent = true

func limitUnsent(socket syscall.RawConn, on bool) {
	most := 0 // the system's default
	if on {
		most = mostUnsent
	}
	_ = socket.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, most) // fails if it is not TCP
	})
}

// unacknowledged returns how many written bytes the peer has not confirmed, or 0 if that is not known.
func unacknowledged(socket syscall.RawConn) (n int) {
	_ = socket.Control(func(fd uintptr) {
		if queued, err := unix.IoctlGetUint32(int(fd), unix.SIOCOUTQ); err == nil {
			n = int(queued)
		}
	})
	return n
}
