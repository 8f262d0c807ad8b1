//go:build unix

package direct

import (
	"io"
	"os"
	"sync"
	"syscall"
)

// reading is one call of ReadOrWait.
type reading struct {
	try func(fd uintptr) bool // the method tryOnce, stored to avoid an allocation for each read
	b   []byte
	n   int
	err error
}

var readings = sync.Pool{New: func() any {
	r := new(reading)
	r.try = r.tryOnce
	return r
}}

// tryOnce returns false to wait for bytes.
func (r *reading) tryOnce(fd uintptr) bool {
	for {
		if r.n, r.err = Read(fd, r.b); r.err != syscall.EINTR { //nolint:errorlint // the errno is not wrapped
			return r.err != syscall.EAGAIN //nolint:errorlint // likewise
		}
	}
}

// ReadOrWait is like the Read of a net.Conn, with the system call of this package's Read.
func ReadOrWait(socket syscall.RawConn, b []byte) (int, error) {
	r := readings.Get().(*reading)
	r.b = b
	waited := socket.Read(r.try)
	n, err := r.n, r.err
	*r = reading{try: r.try}
	readings.Put(r)
	switch {
	case waited != nil:
		return 0, waited
	case err != nil:
		return 0, os.NewSyscallError("read", err)
	case n == 0 && len(b) > 0:
		return 0, io.EOF
	}
	return n, nil
}
