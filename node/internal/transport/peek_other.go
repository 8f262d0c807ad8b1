//go:build !linux

package transport

import "net"

func peek(net.Conn, []byte) int { return 0 }
