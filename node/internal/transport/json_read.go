package transport

import (
	"errors"
	"fmt"
	"io"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/wsconn"
)

const (
	// mostEscaped is how many bytes one byte of a payload can take: base64, with six bytes for each
	// character.
	mostEscaped = 8

	// maxJSONHeader bounds all fields but the payload. Decoding takes memory for each of them.
	maxJSONHeader = 64 << 10

	// firstBuffer is the size from which on the buffer for a message takes memory from the room.
	firstBuffer = 16 << 10

	// slowGrowth is the size from which on that buffer doubles. A smaller one quadruples.
	slowGrowth = 1 << 20

	// minSkipped is the size up to which a message that is too large gets a result, whatever the limit is. It has space
	// for the base64 of what the binary form skips.
	minSkipped = 32 << 20
)

// message is the start of a WebSocket message in memory.
type message struct {
	buf  *wire.Buffer
	size int // of the bytes in buf
	lent int // taken from the room
}

func (m *message) bytes() []byte { return m.buf.B[:m.size] }

func (c *JSON) Next(f *wire.Frame) error {
	c.Release()
	m, err := c.ws.ws.Next()
	if err != nil {
		return c.ws.readFailed(err)
	}
	return c.take(m, f)
}

// take reads the frame of a message that has begun.
func (c *JSON) take(m wsconn.Message, f *wire.Frame) (err error) {
	text, whole := m.Whole, true
	if text == nil {
		c.large = message{buf: wire.GetBuffer(1 << 10)}
		whole, err = c.read(c.rest(), &c.large)
		text = c.large.bytes()
	}
	switch {
	case err != nil:
		return c.ws.readFailed(err)
	case !m.Text:
		err = fmt.Errorf("%w: a binary message: frames are JSON text here", wire.ErrMalformed)
	case len(text) > c.limit:
		err = fmt.Errorf("%w: a message of more than %d bytes, the limit of a payload is %d", wire.ErrTooLarge, c.limit, c.most)
	case !whole:
		err = wire.ErrNoRoom
	default:
		err = c.decode(text, f)
	}
	if err == nil || c.most == 0 { // before the login, nothing is worth reading on for
		return err
	}
	return c.skip(text, whole, f, err)
}

// rest returns a reader of what is left of the present message. A message that is not even worth skipping makes it
// fail, which ends the connection.
func (c *JSON) rest() io.Reader {
	if c.most == 0 {
		return c.ws.ws.AtMost(c.limit)
	}
	return c.ws.ws.AtMost(max(minSkipped, 2*c.limit))
}

// skip reads a refused message to its end, and leaves its type, slot and id in f. start is what has been
// read already.
func (c *JSON) skip(start []byte, whole bool, f *wire.Frame, why error) error {
	var skim skimmer
	_, _ = skim.Write(start)
	c.Release()
	if !whole {
		if _, err := io.Copy(&skim, c.rest()); err != nil {
			return c.ws.readFailed(err)
		}
	}
	*f = wire.Frame{Type: skim.Type, Slot: skim.Slot, ID: skim.ID}
	return skipped{why}
}

// read reads a message up to its end, the limit, or the end of the room.
func (c *JSON) read(r io.Reader, m *message) (whole bool, err error) {
	for m.size <= c.limit {
		if m.size == len(m.buf.B) && !m.grow(c.limit+1, c.room) {
			break
		}
		n, err := r.Read(m.buf.B[m.size:])
		m.size += n
		if errors.Is(err, io.EOF) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}

// grow moves m into a larger buffer. It returns false if the room is used up.
func (m *message) grow(most int, room *wire.Room) bool {
	size := min(4*m.size, most)
	if m.size >= slowGrowth {
		size = min(2*m.size, most)
	}
	if more := size - firstBuffer - m.lent; more > 0 && room != nil {
		if !room.Take(more) {
			return false
		}
		m.lent += more
	}
	bigger := wire.GetBuffer(size)
	copy(bigger.B, m.bytes())
	m.buf.Release()
	m.buf = bigger
	return true
}

// release frees the memory of m. It may be called again.
func (m *message) release(room *wire.Room) {
	m.buf.Release()
	if m.lent > 0 {
		room.Give(m.lent)
	}
	*m = message{}
}

func (c *JSON) decode(text []byte, f *wire.Frame) error {
	if len(text) > maxJSONHeader {
		var skim skimmer
		_, _ = skim.Write(text)
		if skim.Header > maxJSONHeader {
			return fmt.Errorf("%w: %d bytes beside the payload, the limit is %d", wire.ErrTooLarge, skim.Header, maxJSONHeader)
		}
	}
	if err := c.decoder.Decode(text, f); err != nil {
		return err
	}
	if n := len(f.Payload); n > c.most {
		f.Payload = nil
		return wire.PastError(n, c.most)
	}
	return nil
}

// skipped is an error after which the next frame can be read.
type skipped struct{ error }

func (e skipped) Unwrap() []error { return []error{e.error, wire.ErrReadPast} }
