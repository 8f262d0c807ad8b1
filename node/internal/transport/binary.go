package transport

import (
	"errors"

	"imroute/mesh/wire"
)

// Binary is the Codec of the binary form: a length, a type, and a fixed header or a CBOR map.
type Binary struct{ in wire.FrameReader }

// NewBinary returns the codec for a new connection.
func NewBinary(s *Stream) Codec {
	c := &Binary{in: *wire.NewFrameReader(Expect(SpeaksBinary, s.Reader()), 0)}
	c.in.Limit(0, nil)
	return c
}

func (c *Binary) Login(f *wire.Frame) (Codec, error) {
	err := c.in.Next(f)
	if errors.Is(err, wire.ErrObsoleteForm) {
		return obsolete{c}, ErrObsoleteSDK
	}
	return c, err
}

func (c *Binary) Limit(maxPayload int, room *wire.Room) { c.in.Limit(maxPayload, room) }
func (c *Binary) Next(f *wire.Frame) error              { return c.in.Next(f) }
func (c *Binary) Release()                              { c.in.Close() }

// Buffered returns the number of bytes that were received but not yet returned as frames.
func (c *Binary) Buffered() int { return c.in.Buffered() }

func (*Binary) Size(f *wire.Frame) int { return wire.FrameSize(f) }

func (*Binary) Append(dst []byte, f *wire.Frame) ([]byte, error) {
	return wire.AppendFrame(dst, f), nil
}

func (*Binary) DeliverSize(m *wire.Forward) int { return wire.DeliverSize(m) }

func (*Binary) AppendDeliver(dst []byte, m *wire.Forward, epoch wire.Epoch) ([]byte, error) {
	return wire.AppendDeliver(dst, m, epoch), nil
}

func (*Binary) SharedSize(f *wire.Shared, _ wire.Epoch) int { return f.Size() }

func (*Binary) AppendShared(dst []byte, f *wire.Shared, epoch wire.Epoch) []byte {
	return f.Append(dst, epoch)
}

func (*Binary) SplitShared(f *wire.Shared, epoch wire.Epoch) (head, tail []byte) {
	return f.Split(epoch)
}

func (*Binary) Decode(b []byte, f *wire.Frame) error {
	return wire.DecodeFrame(b[wire.LengthBytes:], f)
}
