package datadir

import (
	"bytes"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// created returns the time at which the file was created, in nanoseconds; 0: the file system does
// not tell.
func created(f *os.File) int64 {
	var st unix.Statx_t
	if unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_BTIME, &st) != nil || st.Mask&unix.STATX_BTIME == 0 {
		return 0
	}
	return st.Btime.Sec*1e9 + int64(st.Btime.Nsec)
}

// lockID names the lock on a file. It differs on a clone of the disk, on another machine, and after
// a reboot. A part that the system hides is left out.
func lockID(f *os.File) string {
	var st unix.Stat_t
	_ = unix.Fstat(int(f.Fd()), &st)
	kernel, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return fmt.Sprintf("%s/%d/%d", bytes.TrimSpace(kernel), st.Dev, st.Ino)
}
