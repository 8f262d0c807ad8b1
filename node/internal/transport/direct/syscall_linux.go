//go:build !race

package direct

import (
	"syscall"
	"unsafe"
)

// A system call that is announced to Go's scheduler wakes its monitor thread, which may hand the
// processor to yet another thread. A short call on a socket that never blocks needs neither.

// maxShort is the most bytes of a call that is not announced.
const maxShort = 64 << 10

// Read is syscall.Read for a socket that does not block. The monitor thread, which preempts goroutines,
// sleeps on until the next timer. So Read is only for processes with frequent timers, such as nodes.
func Read(fd uintptr, b []byte) (int, error) {
	if len(b) > maxShort {
		return syscall.Read(int(fd), b)
	}
	return short(syscall.SYS_READ, fd, b)
}

func write(fd uintptr, b []byte) (int, error) {
	if len(b) > maxShort {
		return syscall.Write(int(fd), b)
	}
	return short(syscall.SYS_WRITE, fd, b)
}

func short(call, fd uintptr, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
