package wsconn

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"

	"github.com/gobwas/ws"

	"imroute/mesh/wire"
)

// Overhead is the most bytes that a Batch needs in addition to each message.
const Overhead = ws.MaxHeaderSize

// errEnded is the error of a write after which the peer would not understand or expect more.
var errEnded = fmt.Errorf("the WebSocket has ended: %w", net.ErrClosed)

// Batch gathers messages for one write. It is for one goroutine.
type Batch struct {
	masked bool
	loan   *wire.Buffer
	buf    []byte
	spare  [ws.MaxHeaderSize]byte // for the library
}

// Begin empties b for messages to c. size estimates their bytes, with Overhead. Send or Release
// must follow.
func (b *Batch) Begin(c *Conn, size int) {
	b.masked, b.loan = c.client, wire.GetBuffer(size)
	b.buf = b.loan.B[:0]
}

// Release frees the memory of b. It may be called again.
func (b *Batch) Release() {
	b.loan.Release()
	b.loan, b.buf = nil, nil
}

// Len returns the bytes in b.
func (b *Batch) Len() int { return len(b.buf) }

// Add copies a text message into b.
func (b *Batch) Add(text []byte) { b.add(ws.OpText, text) }

// AddBinary copies a binary message into b.
func (b *Batch) AddBinary(data []byte) { b.add(ws.OpBinary, data) }

func (b *Batch) add(op ws.OpCode, payload []byte) {
	h := ws.Header{Fin: true, OpCode: op, Length: int64(len(payload)), Masked: b.masked}
	if b.masked {
		binary.LittleEndian.PutUint32(h.Mask[:], rand.Uint32()) // ChaCha8, seeded by the system: not predictable
	}
	_ = ws.WriteHeaderBuffer((*appender)(b), h, b.spare[:]) // appending never fails
	start := len(b.buf)
	b.buf = append(b.buf, payload...)
	if b.masked {
		ws.Cipher(b.buf[start:], h.Mask, 0)
	}
}

// AddStart copies the start of a message of size bytes into b. Conn.SendWithRest must follow. Only a
// node may call it, since the rest is not masked.
func (b *Batch) AddStart(start []byte, size int, binary bool) {
	h := ws.Header{Fin: true, OpCode: ws.OpText, Length: int64(size)}
	if binary {
		h.OpCode = ws.OpBinary
	}
	_ = ws.WriteHeaderBuffer((*appender)(b), h, b.spare[:]) // appending never fails
	b.buf = append(b.buf, start...)
}

type appender Batch

func (a *appender) Write(p []byte) (int, error) {
	a.buf = append(a.buf, p...)
	return len(p), nil
}

// Send writes b with one call and releases it. It returns how many bytes were written.
func (c *Conn) Send(b *Batch) (int, error) { return c.send(b, false) }

func (c *Conn) send(b *Batch, last bool) (int, error) {
	defer b.Release()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return 0, errEnded
	}
	n, err := c.w.Write(b.buf)
	c.ended = last || err != nil && n > 0
	return n, err
}

// SendWithRest is Send for a batch that ends inside a message. rest writes the missing bytes to the
// connection below c. No other frame comes between.
func (c *Conn) SendWithRest(b *Batch, rest func() error) error {
	defer b.Release()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return errEnded
	}
	_, err := c.w.Write(b.buf)
	if err == nil {
		err = rest()
	}
	c.ended = err != nil
	return err
}

// WriteClose sends a close frame. A long reason is cut. Later writes fail with net.ErrClosed.
func (c *Conn) WriteClose(code int, reason string) error {
	return c.writeControl(ws.OpClose, ws.NewCloseFrameBody(ws.StatusCode(code), reason))
}

func (c *Conn) writeControl(op ws.OpCode, payload []byte) error {
	var b Batch
	b.Begin(c, len(payload)+Overhead)
	b.add(op, payload)
	_, err := c.send(&b, op == ws.OpClose)
	return err
}
