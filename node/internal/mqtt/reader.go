package mqtt

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/transport"
)

const (
	readBuffer = 16 << 10 // bytes that one system call reads at most, unless a packet is larger
	growFactor = 4        // a buffer has at most so many times the bytes that have arrived
)

// maxSkipped limits the bytes of a PUBLISH that is read only to be dropped. A greater length more likely
// comes from a broken stream, and skipping it would swallow all later packets.
const maxSkipped = 128 << 20

// reader cuts a stream into packets. It holds no buffer while it waits for the next one, and takes
// memory for a large packet only as its bytes arrive. It is for one goroutine.
type reader struct {
	from   io.Reader
	limit  int        // bytes of a packet
	memory *wire.Room // lends what buffers have beyond readBuffer
	lent   int

	first   [1]byte
	only    packet.Type // if not 0, any other type is refused
	lax     bool        // the flags that MQTT 3.1 leaves open may have any value
	skips   bool        // a PUBLISH over the limit loses its payload, and is not refused
	skipped int         // bytes of the payload that the last packet has lost

	buf        *wire.Buffer
	start, end int // the unused bytes of buf
}

// next waits for a packet. The body is valid until the following call. A *packet.Error refuses the
// packet from its header alone; any other error comes from the stream.
func (r *reader) next() (packet.Header, []byte, error) {
	r.skipped = 0
	for {
		unused := r.unused()
		if r.lax && len(unused) > 0 {
			unused[0] = packet.FirstByteOf31(unused[0])
		}
		h, err := packet.ParseHeader(unused)
		want := packet.MaxHeader
		switch {
		case r.only != 0 && len(unused) > 0 && h.Type != r.only:
			return h, nil, packet.Errorf(packet.ProtocolError, "the first packet is %s: want %s", h.Type, r.only)
		case errors.Is(err, packet.ErrShort):
		case err != nil:
			return h, nil, err
		case h.Total() > r.limit && h.Total() <= maxSkipped && h.Type == packet.PUBLISH && r.skips:
			body, err := r.skipPayload(h)
			return h, body, err
		case h.Total() > r.limit:
			return h, nil, packet.Errorf(packet.PacketTooLarge, "%s has %d bytes: at most %d", h.Type, h.Total(), r.limit)
		case h.Total() <= len(unused):
			r.start += h.Total()
			return h, unused[h.Size:h.Total():h.Total()], nil
		default:
			want = h.Total()
		}
		if err := r.fill(want); err != nil {
			return h, nil, err
		}
	}
}

// versionOfRefused waits for the start of a CONNECT that next has refused, and returns its version or 0.
func (r *reader) versionOfRefused(h packet.Header) packet.Version {
	want := min(h.Size+packet.VersionBytes, h.Total())
	if r.need(want) != nil {
		return 0
	}
	return packet.VersionOf(r.unused()[h.Size:want])
}

// skipPayload reads a PUBLISH of MQTT 3.1.1 to its end, and returns only its topic and packet id. The
// limit must have space for the longest topic.
func (r *reader) skipPayload(h packet.Header) ([]byte, error) {
	if err := r.need(h.Size + 2); err != nil {
		return nil, err
	}
	end := h.Size + 2 + int(binary.BigEndian.Uint16(r.unused()[h.Size:]))
	if h.Flags&qosFlags != 0 {
		end += 2
	}
	if err := r.need(end); err != nil {
		return nil, err
	}
	body := bytes.Clone(r.unused()[h.Size:end])
	buffered := min(h.Total(), r.end-r.start)
	r.start += buffered
	if _, err := io.CopyN(io.Discard, r.from, int64(h.Total()-buffered)); errors.Is(err, io.EOF) {
		return nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return nil, err
	}
	r.skipped = h.Total() - end
	return body, nil
}

// qosFlags are the bits of a PUBLISH's flags that have its QoS.
const qosFlags = 0x06

// need waits until so many bytes are unused, in the middle of a packet.
func (r *reader) need(size int) error {
	for len(r.unused()) < size {
		if err := r.fill(size); errors.Is(err, io.EOF) {
			return io.ErrUnexpectedEOF
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) unused() []byte {
	if r.buf == nil {
		return nil
	}
	return r.buf.B[r.start:r.end]
}

// fill waits for more bytes of a packet that has want bytes in all.
func (r *reader) fill(want int) error {
	if r.start == r.end {
		return r.begin()
	}
	if err := r.makeSpace(want); err != nil {
		return err
	}
	n, err := r.from.Read(r.buf.B[r.end:])
	r.end += n
	switch {
	case n > 0:
		return nil
	case errors.Is(err, io.EOF):
		return io.ErrUnexpectedEOF
	}
	return cmp.Or(err, io.ErrNoProgress)
}

// begin waits for the first bytes of a packet.
func (r *reader) begin() (err error) {
	r.release()
	from := r.from
	if r.only == packet.CONNECT { // the first bytes of the connection
		from = transport.Expect(transport.SpeaksMQTT, from)
	}
	if lazy, ok := from.(wire.LazyReader); ok {
		r.buf, r.end, err = lazy.ReadLazily(readBuffer)
		return err
	}
	if _, err := io.ReadFull(from, r.first[:]); err != nil {
		return err
	}
	r.buf = wire.GetBuffer(readBuffer)
	r.end = copy(r.buf.B, r.first[:])
	return nil
}

// makeSpace moves the unused bytes to the front of a buffer that has space for more.
func (r *reader) makeSpace(want int) error {
	unused := r.unused()
	if len(unused) < len(r.buf.B) {
		if r.start > 0 {
			r.start, r.end = 0, copy(r.buf.B, unused)
		}
		return nil
	}
	size := min(growFactor*len(unused), want)
	more := max(size-readBuffer-r.lent, 0)
	if !r.memory.Take(more) {
		return packet.Errorf(packet.ServerBusy, "too many large packets are under way: try again in a moment")
	}
	r.lent += more
	larger := wire.GetBuffer(size)
	copy(larger.B, unused)
	r.buf.Release()
	r.buf = larger
	return nil
}

// setLimits takes effect with the next packet.
func (r *reader) setLimits(limit int, memory *wire.Room) {
	r.giveBack()
	r.limit, r.memory, r.only = limit, memory, 0
}

// release drops all bytes and frees their memory.
func (r *reader) release() {
	r.buf.Release()
	r.buf, r.start, r.end = nil, 0, 0
	r.giveBack()
}

func (r *reader) giveBack() {
	if r.lent > 0 {
		r.memory.Give(r.lent)
		r.lent = 0
	}
}
