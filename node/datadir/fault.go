package datadir

import (
	"errors"
	"os"
	"runtime"
	"syscall"
)

// IsFull tells whether a write failed because the disk, or the user's share of it, is full.
func IsFull(err error) bool {
	const windowsDiskFull = syscall.Errno(112)
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || runtime.GOOS == "windows" && errors.Is(err, windowsDiskFull)
}

// IsDiskFault tells whether the disk has refused or not answered a write. The files are intact then.
func IsDiskFault(err error) bool {
	return IsFull(err) || errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EROFS) || errors.Is(err, os.ErrDeadlineExceeded)
}
