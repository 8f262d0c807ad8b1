package wsconn

import (
	"errors"
	"fmt"
	"io"

	"imroute/mesh/wire"
)

// PartSize is the most bytes that AddStream puts into one message. They take 1 s at 64 kbit/s. A browser shows
// only whole messages to its page, and some proxies limit their size.
const PartSize = 8 << 10

// AddStream copies the next bytes of a stream into b, as binary messages of at most PartSize.
func (b *Batch) AddStream(data []byte) {
	for len(data) > 0 {
		size := min(len(data), PartSize)
		b.AddBinary(data[:size])
		data = data[size:]
	}
}

// StreamSize returns the most bytes that AddStream adds for so many.
func StreamSize(bytes int) int { return bytes + (bytes/PartSize+1)*Overhead }

// ErrTextMessage is the error of a Stream whose peer has sent text.
var ErrTextMessage = fmt.Errorf("%w: a WebSocket text message, where binary ones are required", wire.ErrMalformed)

// Stream reads binary messages as one stream of bytes, across their boundaries. It returns the errors of
// Conn.Next, and ErrTextMessage. It is for one goroutine at a time.
type Stream struct {
	conn  *Conn
	whole []byte // what is left of a message that came in one piece
	large bool   // a message is being read from conn
}

var _ wire.LazyReader = (*Stream)(nil)

// Stream returns a reader that begins with the next message.
func (c *Conn) Stream() Stream { return Stream{conn: c} }

// BeginWith puts a binary message first that Conn.Next has just returned.
func (s *Stream) BeginWith(m Message) { s.whole, s.large = m.Whole, m.Whole == nil }

// await waits until a message has begun.
func (s *Stream) await() error {
	for len(s.whole) == 0 && !s.large {
		s.whole = nil // an idle connection must not keep the buffer alive
		m, err := s.conn.Next()
		if err != nil {
			return err
		}
		if m.Text {
			return ErrTextMessage
		}
		s.BeginWith(m)
	}
	return nil
}

// read returns no bytes and no error at the end of a large message.
func (s *Stream) read(b []byte) (int, error) {
	if !s.large {
		n := copy(b, s.whole)
		s.whole = s.whole[n:]
		return n, nil
	}
	n, err := s.conn.Read(b)
	if errors.Is(err, io.EOF) {
		s.large = false
		return n, nil
	}
	return n, err
}

func (s *Stream) Read(b []byte) (n int, err error) {
	for n == 0 && err == nil && len(b) > 0 {
		if err = s.await(); err == nil {
			n, err = s.read(b)
		}
	}
	return n, err
}

// ReadLazily implements wire.LazyReader.
func (s *Stream) ReadLazily(size int) (*wire.Buffer, int, error) {
	for {
		if err := s.await(); err != nil {
			return nil, 0, err
		}
		buf := wire.GetBuffer(size)
		n, err := s.read(buf.B)
		if n > 0 {
			return buf, n, nil
		}
		buf.Release()
		if err != nil {
			return nil, 0, err
		}
	}
}
