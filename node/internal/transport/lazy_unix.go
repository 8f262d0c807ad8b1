//go:build unix

package transport

import (
	"io"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/direct"
	"imroute/node/internal/transport/proxy"
)

// reader returns a wire.LazyReader if k is a socket of the system.
func (k *socket) reader() io.Reader {
	lazy := wire.NewLazyConn(k)
	if lazy == nil {
		return k
	}
	if from := proxy.Of(k); from != nil {
		return &proxiedReader{lazyReader{lazy}, from}
	}
	return lazyReader{lazy}
}

var _ wire.SocketReader = (*socket)(nil)

// ReadSocket is the system call of the wire.LazyConn.
func (*socket) ReadSocket(fd uintptr, b []byte) (int, error) { return direct.Read(fd, b) }

// lazyReader reads a socket, and tells its session of the bytes that pass it by.
type lazyReader struct{ *wire.LazyConn }

var _ wire.LazyReader = lazyReader{}

func (r lazyReader) ReadLazily(size int) (*wire.Buffer, int, error) {
	return r.heard(r.LazyConn.ReadLazily(size))
}

// heard follows a read. Its variables would otherwise be on the stack of each connection that waits,
// which then needs 4 KiB instead of 2 KiB.
func (r lazyReader) heard(buf *wire.Buffer, n int, err error) (*wire.Buffer, int, error) {
	if session := r.Conn.(*socket).session; n > 0 && session != nil {
		session.Heard(n)
	}
	return buf, n, err
}

// proxiedReader reads the socket directly once the proxy's header is out of the way.
type proxiedReader struct {
	lazyReader
	from *proxy.Conn
}

var _ wire.LazyReader = (*proxiedReader)(nil)

func (r *proxiedReader) ReadLazily(size int) (*wire.Buffer, int, error) {
	ahead, err := r.from.Begin()
	if err != nil {
		return nil, 0, err
	}
	if ahead == 0 {
		return r.lazyReader.ReadLazily(size)
	}
	buf := wire.GetBuffer(size)
	n, _ := r.from.Read(buf.B) // from memory
	return buf, n, nil
}
