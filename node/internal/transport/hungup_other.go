//go:build !linux

package transport

import "net"

// hungUp cannot ask this kernel. The session notices the end of a connection when it reads.
func hungUp(net.Conn) bool { return false }

func peek(net.Conn, []byte) int { return 0 }
