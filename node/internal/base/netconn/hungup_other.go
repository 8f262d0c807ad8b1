//go:build !linux

package netconn

import "net"

// HungUp cannot ask this kernel. The end of a connection shows when it is read.
func HungUp(net.Conn) bool { return false }
