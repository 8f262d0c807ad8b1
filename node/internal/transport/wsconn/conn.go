// Package wsconn speaks WebSocket (RFC 6455) without extensions, for nodes and for the Go SDK.
//
// One system call reads or writes many messages, and an idle connection holds no buffer. There are
// no goroutines, timers or contexts: the owner ends a wait with the deadlines of the underlying
// connection, or by closing it. gobwas/ws encodes the frames, and checks all but the simplest.
package wsconn

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/gobwas/ws"

	"imroute/mesh/wire"
)

// Conn is one end of a WebSocket. One goroutine at a time may read, and any may write.
type Conn struct {
	// Fixed after construction.
	w      io.Writer
	client bool

	// Owned by the reader.
	in     input
	frame  ws.Header // the present data frame; Length counts the bytes that are left
	size   int64     // what the frames of the present message have announced, unless it came in one piece
	offset int       // into the mask of frame
	failed error     // the peer has closed the WebSocket, or violated the protocol
	head   bytes.Reader
	spare  [ws.MaxHeaderSize]byte // for the library

	mu    sync.Mutex // held during a write
	ended bool       // a close frame was sent, or a write ended inside a frame
}

// NewServer returns the end of a node after the handshake. early are the bytes that were read ahead
// from r. If r is a wire.LazyReader, waiting needs no buffer and no second system call.
func NewServer(r io.Reader, w io.Writer, early []byte) *Conn {
	return &Conn{w: w, in: newInput(r, early), frame: ws.Header{Fin: true}}
}

// NewClient is NewServer for the end of a client.
func NewClient(r io.Reader, w io.Writer, early []byte) *Conn {
	c := NewServer(r, w, early)
	c.client = true
	return c
}

// CloseError reports the peer's close frame.
type CloseError struct {
	Code   ws.StatusCode
	Reason string
}

func (e *CloseError) Error() string {
	return fmt.Sprintf("the peer closed the WebSocket with status %d and reason %q", e.Code, e.Reason)
}

// Normal reports whether the peer had simply finished.
func (e *CloseError) Normal() bool { return e.Code == ws.StatusNormalClosure }

// bufferSize is how many bytes one system call reads at most.
const bufferSize = 16 << 10

// input has the bytes that were received and not used yet.
type input struct {
	r      io.Reader
	lazy   wire.LazyReader // r, if r is one
	buf    *wire.Buffer    // nil while the connection is idle
	unused []byte          // part of buf
	first  [2]byte         // every frame has that many
}

func newInput(r io.Reader, early []byte) input {
	in := input{r: r}
	in.lazy, _ = r.(wire.LazyReader)
	if len(early) > 0 {
		in.keep(early)
	}
	return in
}

// keep copies b into a new buffer.
func (in *input) keep(b []byte) {
	in.buf = wire.GetBuffer(max(len(b), bufferSize))
	in.unused = in.buf.B[:copy(in.buf.B, b)]
}

// take uses up n bytes. They are valid until the next fill.
func (in *input) take(n int) []byte {
	b := in.unused[:n:n]
	in.unused = in.unused[n:]
	return b
}

// fill waits for more bytes. Fewer than bufferSize must be unused.
func (in *input) fill() error {
	if len(in.unused) > 0 {
		have := copy(in.buf.B, in.unused)
		n, err := io.ReadAtLeast(in.r, in.buf.B[have:], 1)
		in.unused = in.buf.B[:have+n]
		return err
	}
	in.buf.Release()
	in.buf, in.unused = nil, nil
	if in.lazy == nil {
		n, err := io.ReadAtLeast(in.r, in.first[:], 1)
		if err == nil {
			in.keep(in.first[:n])
		}
		return err
	}
	buf, n, err := in.lazy.ReadLazily(bufferSize)
	if err == nil {
		in.buf, in.unused = buf, buf.B[:n]
	}
	return err
}

// await waits until n bytes of a frame are unused. n is at most bufferSize.
func (in *input) await(n int) error {
	for len(in.unused) < n {
		if err := in.fill(); err != nil {
			return unexpected(err)
		}
	}
	return nil
}

// unexpected returns the error of a read inside a message.
func unexpected(err error) error {
	if err == io.EOF { //nolint:errorlint // readers do not wrap it
		return io.ErrUnexpectedEOF
	}
	return err
}
