package lane

import (
	"encoding/binary"
	"fmt"
	"io"

	"imroute/mesh/wire"
)

// Kinds of records. All integers are big-endian.
const (
	kindHello   = 1 // session, known, message, status: see hello
	kindResume  = 2 // sequence numbers of the next message and of the next status
	kindMessage = 3 // wire.Forward
	kindStatus  = 4 // wire.Status
	kindAck     = 5 // highest message and highest status that were taken
	kindDefine  = 6 // uint16 slot · wire.Forward: a message that defines a slot, see Context
	kindShort   = 7 // uint16 slot · flags · counter · [ref] · [time left] · payload: uses a slot
	kindClock   = 8 // the writer's clock in milliseconds: goes before messages with a deadline
)

const (
	headBytes  = 4 // kind and length
	helloBytes = 4 * 8
	clockBytes = 8
	pairBytes  = 2 * 8
	maxStatus  = 1 << 10
	readBuffer = 64 << 10
)

// A head has the 25th bit of the length, then seven bits of the kind, then the other bits of the length.
const (
	longBit   = 1 << 24
	longShift = 7
)

func putHead(b []byte, kind byte, body int) {
	binary.BigEndian.PutUint32(b, uint32(body&longBit)<<longShift|uint32(kind)<<24|uint32(body%longBit))
}

func readHead(b []byte) (kind byte, body int) {
	h := binary.BigEndian.Uint32(b)
	return byte(h << 1 >> 25), int(h>>longShift&longBit | h%longBit)
}

// appendNumbers appends a record of a kind whose body is a list of numbers.
func appendNumbers(dst []byte, kind byte, numbers ...uint64) []byte {
	dst = append(dst, kind, 0, 0, byte(8*len(numbers)))
	for _, v := range numbers {
		dst = binary.BigEndian.AppendUint64(dst, v)
	}
	return dst
}

func readPair(b []byte) (message, status uint64) {
	return binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])
}

// hello introduces a session.
type hello struct {
	session uint64 // random for each Session
	// known is the peer's session that message and status belong to. It is 0 if the sender knows
	// none.
	known           uint64
	message, status uint64 // highest numbers that the sender took from the known session
}

func (h hello) append(dst []byte) []byte {
	return appendNumbers(dst, kindHello, h.session, h.known, h.message, h.status)
}

func parseHello(b []byte) (h hello, err error) {
	h.session, h.known = readPair(b)
	h.message, h.status = readPair(b[16:])
	if h.session == 0 {
		return h, fmt.Errorf("%w: a hello without session", ErrMalformed)
	}
	return h, nil
}

// recordReader reads records from a stream, in place.
type recordReader struct {
	r          io.Reader
	maxMessage int
	in         wire.ReadBuffer
}

// next returns the next whole record, or kind 0 if more bytes are needed. The body is valid until
// fill.
func (r *recordReader) next() (kind byte, body []byte, err error) {
	b := r.in.Unused()
	if len(b) < headBytes {
		return 0, nil, nil
	}
	kind, n := readHead(b)
	if !r.sizeFits(kind, n) {
		return 0, nil, fmt.Errorf("%w: a record of kind %d with %d bytes", ErrMalformed, kind, n)
	}
	if len(b) < headBytes+n {
		return 0, nil, nil
	}
	r.in.Use(headBytes + n)
	return kind, b[headBytes : headBytes+n], nil
}

func (r *recordReader) sizeFits(kind byte, n int) bool {
	switch kind {
	case kindMessage, kindDefine, kindShort:
		return n <= r.maxMessage && (kind == kindMessage || n > shortFixed)
	case kindStatus:
		return n <= maxStatus
	case kindClock:
		return n == clockBytes
	case kindAck, kindResume:
		return n == pairBytes
	case kindHello:
		return n == helloBytes
	}
	return false
}

// fill reads at least one more byte.
func (r *recordReader) fill() error {
	want := 0
	if b := r.in.Unused(); len(b) >= headBytes {
		_, n := readHead(b) // next checked the length
		want = headBytes + n
	}
	return r.in.Fill(r.r, readBuffer, want)
}
