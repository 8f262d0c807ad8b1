//go:build unix && (!linux || race)

package direct

import "syscall"

// The race detector learns from these functions that a write precedes the read of its bytes.

// Read is syscall.Read.
func Read(fd uintptr, b []byte) (int, error) { return syscall.Read(int(fd), b) }

func write(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
