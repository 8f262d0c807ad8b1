package wsconn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"unicode/utf8"

	"github.com/gobwas/ws"

	"imroute/mesh/wire"
)

// Message is the start of a message.
type Message struct {
	Text bool // not binary; the caller checks that it is UTF-8

	// Whole is the complete message, valid until the next read. It is nil for a message that is
	// large or fragmented: Conn.Read returns that one.
	Whole []byte
}

// Next waits for a message, and skips what is left of the previous one. Meanwhile it answers pings.
//
// The error is a *CloseError after the peer's close frame, and io.EOF if the stream ended between
// two messages. A peer that violates the protocol gets a close frame. After a deadline, only
// AwaitClose may follow.
func (c *Conn) Next() (Message, error) {
	if c.frame.Length > 0 || !c.frame.Fin {
		if _, err := io.Copy(io.Discard, c); err != nil {
			return Message{}, err
		}
	}
	if m := c.takeWhole(); m.Whole != nil {
		return m, nil
	}
	if err := c.nextDataFrame(); err != nil {
		return Message{}, err
	}
	m := Message{Text: c.frame.OpCode == ws.OpText}
	if !c.frame.Fin || c.frame.Length > bufferSize {
		return m, nil
	}
	size := int(c.frame.Length)
	if err := c.in.await(size); err != nil {
		return Message{}, err
	}
	m.Whole = c.in.take(size)
	c.consume(m.Whole)
	return m, nil
}

// Parts of the first two bytes of a frame.
const (
	finalBit   = 0x80
	maskBit    = 0x80
	lengthIn16 = 126 // the length follows in two bytes
)

// takeWhole is the fast path of Next, for a message in one frame that has been read ahead. It leaves
// everything else to the library.
func (c *Conn) takeWhole() Message {
	b := c.in.unused
	if len(b) < 4 || c.failed != nil {
		return Message{}
	}
	op, masked, size := ws.OpCode(b[0]^finalBit), b[1]&maskBit != 0, int(b[1]&^maskBit)
	if op != ws.OpText && op != ws.OpBinary || masked == c.client || size > lengthIn16 {
		return Message{}
	}
	start := 2
	if size == lengthIn16 {
		start, size = 4, int(binary.BigEndian.Uint16(b[2:]))
	}
	if masked {
		start += 4
	}
	if len(b) < start+size {
		return Message{}
	}
	whole := c.in.take(start + size)[start:]
	if masked {
		ws.Cipher(whole, [4]byte(b[start-4:]), 0)
	}
	return Message{Text: op == ws.OpText, Whole: whole}
}

// awaitData waits for a frame of the present message that has bytes left. It returns io.EOF at the message's end.
func (c *Conn) awaitData() error {
	for c.frame.Length == 0 {
		if c.frame.Fin {
			return io.EOF
		}
		if err := c.nextDataFrame(); err != nil {
			return unexpected(err)
		}
	}
	return nil
}

// Read reads the present message. Its end is io.EOF.
func (c *Conn) Read(b []byte) (n int, err error) {
	if err := c.awaitData(); err != nil {
		return 0, err
	}
	b = b[:min(int64(len(b)), c.frame.Length)]
	switch {
	case len(c.in.unused) == 0 && len(b) >= bufferSize:
		n, err = io.ReadAtLeast(c.in.r, b, 1)
	default:
		err = c.in.await(1)
		n = copy(b, c.in.unused)
		c.in.take(n)
	}
	c.consume(b[:n])
	return n, unexpected(err)
}

// AtMost returns a reader of the present message. It fails with wire.ErrTooLarge as soon as the headers of the message's
// frames have announced more than size bytes, without waiting for those.
func (c *Conn) AtMost(size int) io.Reader { return bounded{c, int64(size)} }

type bounded struct {
	conn *Conn
	most int64
}

func (r bounded) Read(b []byte) (int, error) {
	if err := r.conn.awaitData(); err != nil {
		return 0, err
	}
	if r.conn.size > r.most {
		return 0, fmt.Errorf("%w: a message of at least %d bytes, the limit is %d", wire.ErrTooLarge, r.conn.size, r.most)
	}
	return r.conn.Read(b)
}

// AwaitClose drops messages until the peer's close frame arrives or reading fails.
func (c *Conn) AwaitClose() {
	for {
		if _, err := c.Next(); err != nil {
			return
		}
	}
}

// consume unmasks the next bytes of the present frame.
func (c *Conn) consume(b []byte) {
	if c.frame.Masked {
		ws.Cipher(b, c.frame.Mask, c.offset)
		c.offset = (c.offset + len(b)) % len(c.frame.Mask)
	}
	c.frame.Length -= int64(len(b))
}

// nextDataFrame reads the header of a data frame, and handles the control frames before it.
func (c *Conn) nextDataFrame() error {
	for c.failed == nil {
		h, size, err := c.peekHeader()
		if err != nil {
			return err
		}
		if !h.OpCode.IsControl() {
			c.in.take(size)
			if h.OpCode != ws.OpContinuation {
				c.size = 0
			}
			c.size += min(h.Length, math.MaxInt64-c.size)
			c.frame, c.offset = h, 0
			return nil
		}
		end := size + int(h.Length)
		if err := c.in.await(end); err != nil {
			return err
		}
		if err := c.control(h, c.in.take(end)[size:]); err != nil {
			return err
		}
	}
	return c.failed
}

// peekHeader waits for a valid header. Its bytes stay unused, so a deadline loses none.
func (c *Conn) peekHeader() (h ws.Header, size int, err error) {
	for {
		c.head.Reset(c.in.unused)
		h, err = ws.ReadHeaderBuffer(&c.head, c.spare[:])
		size = len(c.in.unused) - c.head.Len()
		c.head.Reset(nil) // an idle connection must not keep the buffer alive
		switch {
		case err == nil:
			err = ws.CheckHeader(h, c.state())
		case size == 0:
			if err := c.in.fill(); err != nil {
				return h, 0, err
			}
			continue
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			if err := c.in.await(size + 1); err != nil {
				return h, 0, err
			}
			continue
		}
		if err != nil {
			return h, 0, c.violated(err)
		}
		return h, size, nil
	}
}

func (c *Conn) state() ws.State {
	state := ws.StateServerSide
	if c.client {
		state = ws.StateClientSide
	}
	if !c.frame.Fin {
		state |= ws.StateFragmented
	}
	return state
}

// control handles a ping, a pong or a close frame.
func (c *Conn) control(h ws.Header, payload []byte) error {
	if h.Masked {
		ws.Cipher(payload, h.Mask, 0)
	}
	switch h.OpCode {
	case ws.OpPing:
		err := c.writeControl(ws.OpPong, payload)
		if errors.Is(err, errEnded) {
			return nil // the peer's close frame is still to come
		}
		return err
	case ws.OpClose:
		return c.closed(payload)
	}
	return nil
}

// closed answers the peer's close frame with the same status.
func (c *Conn) closed(payload []byte) error {
	code, reason := ws.ParseCloseFrameData(payload)
	switch {
	case len(payload) == 0:
		code = ws.StatusNoStatusRcvd
	case !sendable(code):
		return c.violated(fmt.Errorf("close frame with status %d", code))
	case !utf8.ValidString(reason):
		return c.violated(errors.New("close frame whose reason is not UTF-8"))
	}
	c.failed = &CloseError{Code: code, Reason: reason}
	_ = c.writeControl(ws.OpClose, payload) // the peer may be gone already
	return c.failed
}

// lastRegistered is the highest status that IANA has added to those of the RFC, which are all that
// the library knows.
const lastRegistered = 1014

// sendable reports whether a close frame may have this status.
func sendable(code ws.StatusCode) bool {
	if code.IsProtocolSpec() {
		return code <= lastRegistered && code != ws.StatusNoMeaningYet && !code.IsProtocolReserved()
	}
	return code.IsApplicationSpec() || code.IsPrivateSpec()
}

// violated tells the peer that it has violated the protocol, and ends reading.
func (c *Conn) violated(why error) error {
	c.failed = fmt.Errorf("violation of the WebSocket protocol: %w", why)
	_ = c.WriteClose(int(ws.StatusProtocolError), why.Error()) // the violation is the error to report
	return c.failed
}
