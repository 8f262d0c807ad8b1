//go:build unix

package front

import (
	"errors"
	"net"
	"os"

	"imroute/node/internal/front/direct"
)

// systemWriter needs no state, because Unix counts the bytes of every write exactly.
type systemWriter struct{}

func (systemWriter) step(k *socket, b []byte) (int, error) {
	if k.fd == nil {
		return k.Conn.Write(b)
	}
	n, err := direct.WriteOrWait(k.fd, b)
	if failed, ok := errors.AsType[*os.SyscallError](err); ok {
		err = &net.OpError{Op: "write", Net: "tcp", Source: k.LocalAddr(), Addr: k.RemoteAddr(), Err: failed}
	}
	return n, err
}
