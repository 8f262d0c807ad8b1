package clock

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// bootClock reads a clock that nobody sets and that goes on while the machine sleeps.
func bootClock() time.Duration {
	var t unix.Timespec
	// unix.ClockGettime would wake Go's monitor thread, as if the call could block.
	_, _, err := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&t)), 0)
	if err != 0 {
		panic("imroute: CLOCK_BOOTTIME is not readable, leases cannot be kept: " + err.Error())
	}
	return time.Duration(t.Nano())
}
