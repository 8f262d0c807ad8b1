//go:build !unix

package direct

import "syscall"

// Possible says whether this system can write without waiting.
const Possible = false

// WriteNow implements Socket.WriteNow, and leaves all bytes to the write that follows.
func WriteNow(syscall.RawConn, []byte) int { return 0 }

// Unread reports whether bytes are known to wait in a socket.
func Unread(syscall.RawConn) bool { return false }
