//go:build unix

package datadir

import (
	"errors"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// Lock takes an exclusive lock on f without waiting. flock belongs to the open file, so it also
// stops a second Open in this process.
func Lock(f *os.File) error {
	for {
		err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EWOULDBLOCK):
			return ErrLocked
		default:
			return err
		}
	}
}

// unlock precedes the closing of f. A child process shares all open files until its exec, and would keep the
// lock that long.
func unlock(f *os.File) { _ = unix.Flock(int(f.Fd()), unix.LOCK_UN) } // closing ends the lock too

// free returns the bytes and the inodes that an ordinary user may still use.
func free(path string) (bytes, inodes uint64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return 0, 0, err
	}
	inodes = st.Ffree
	if st.Files == 0 || inodes == 0 && canCreate(path) { // btrfs and some network disks do not count them
		inodes = math.MaxUint64
	}
	return st.Bavail * uint64(st.Bsize), inodes, nil //nolint:unconvert // Bsize is signed on linux and 32 bits wide on darwin
}

// canCreate is false if the disk is too full for an empty file.
func canCreate(dir string) bool {
	f, err := os.CreateTemp(dir, "probe-*.tmp")
	if err == nil {
		_, _ = f.Close(), os.Remove(f.Name()) // it is empty
	}
	return !IsFull(err)
}
