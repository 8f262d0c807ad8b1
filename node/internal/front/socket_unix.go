//go:build unix

package front

import (
	"errors"
	"net"
	"os"

	"imroute/node/internal/front/direct"
)

// writeOrWait is socket.step for a socket of the system.
func writeOrWait(k *socket, b []byte) (int, error) {
	n, err := direct.WriteOrWait(k.fd, b)
	if failed, ok := errors.AsType[*os.SyscallError](err); ok {
		err = &net.OpError{Op: "write", Net: "tcp", Source: k.LocalAddr(), Addr: k.RemoteAddr(), Err: failed}
	}
	return n, err
}
