package datadir

import (
	"errors"
	"math"
	"os"

	"golang.org/x/sys/windows"
)

// lockOffset is the position of the locked byte. It is far behind the pid, because Windows does not
// let others read locked bytes.
const lockOffset = 1 << 30

// Lock takes an exclusive lock on f without waiting. The lock belongs to the handle, so it also
// stops a second Open in this process.
func Lock(f *os.File) error {
	err := windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0,
		&windows.Overlapped{Offset: lockOffset})
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return ErrLocked
	}
	return err
}

// unlock leaves it to the closing of the file, because child processes do not get its handle.
func unlock(*os.File) {}

func free(path string) (n, inodes uint64, err error) {
	p, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return 0, 0, err
	}
	err = windows.GetDiskFreeSpaceEx(p, &n, nil, nil)
	return n, math.MaxUint64, err
}
