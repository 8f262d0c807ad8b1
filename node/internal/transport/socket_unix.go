//go:build unix

package transport

import (
	"errors"
	"net"
	"os"

	"imroute/node/internal/transport/direct"
	"imroute/node/internal/transport/proxy"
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

// read uses the cheaper system call of package direct, once the listener has seen the client speak. The layer
// of a proxy may hold bytes back.
func (k *socket) read(b []byte) (int, error) {
	if k.bare {
		return direct.ReadOrWait(k.fd, b)
	}
	n, err := k.Conn.Read(b)
	k.bare = n > 0 && k.fd != nil && proxy.Of(k) == nil
	return n, err
}
