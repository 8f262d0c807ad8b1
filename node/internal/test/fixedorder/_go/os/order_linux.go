package os

import (
	"syscall"
	"unsafe"
)

//go:linkname orderWriteDate
func orderWriteDate() int64

//go:linkname orderFileDate
func orderFileDate(sec, nsec int64) (int64, int64)

// orderWritten dates a file by the number of writes so far.
func (f *File) orderWritten() {
	if date := orderWriteDate(); date != 0 {
		dates := [2]syscall.Timespec{syscall.NsecToTimespec(date), syscall.NsecToTimespec(date)}
		// Where this fails, Stat shows the fixed date.
		_, _, _ = syscall.RawSyscall6(syscall.SYS_UTIMENSAT, uintptr(f.pfd.Sysfd), 0, uintptr(unsafe.Pointer(&dates)), 0, 0, 0)
	}
}
