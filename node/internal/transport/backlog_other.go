//go:build !linux

package transport

import "syscall"

// On other systems, a byte counts as taken once the kernel has accepted it.

const limitsUnsent = false

func limitUnsent(syscall.RawConn, bool)  {}
func unacknowledged(syscall.RawConn) int { return 0 }
