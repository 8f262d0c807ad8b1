package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"unsafe"
)

// The header of every frame that travels once for each message: send, deliver, ack, result, and
// Forward between nodes. All integers are big-endian.
//
//	offset 0   type, one byte
//	       1   flags: which numbers follow the id
//	       2   ack mode, plus 16 for once, plus 32 for a request, plus 64 if the message is to be
//	           stored, plus 128 if a CBOR map with other fields stands in front of the payload
//	       3   kind of recipient
//	       4   length of to, length of from, length of tenant: one byte each
//	       7   id, eight bytes
//	       15  the numbers, in the order of their flags
//	       ..  to, from, tenant
//	       ..  payload: the rest of the frame
//
// A number that is zero is left out together with its flag.
const (
	flagInstance    = 1 << iota // 8 bytes
	flagEpoch                   // 8 bytes
	flagTimeout                 // 4 bytes: timeout_ms
	flagCode                    // 2 bytes
	flagAnswer                  // 20 bytes: re, re_instance (8 bytes each), fault (4 bytes)
	flagIncarnation             // 8 bytes, only between nodes
	flagRef                     // 8 bytes, only between nodes
	flagAgain                   // no bytes, only between nodes
)

const (
	fixedHeader = 15
	maxNumbers  = 8 + 8 + 4 + 2 + 20 + 8 + 8
	maxName     = 255

	ackOnce    = 16
	ackRequest = 32
	ackKeep    = 64
	ackMore    = 128
)

// numbersSize is the size of all numbers that a set of flags announces.
var numbersSize = func() (size [256]uint8) {
	for flags := range size {
		for bit, n := range [8]uint8{8, 8, 4, 2, 20, 8, 8, 0} {
			if flags>>bit&1 != 0 {
				size[flags] += n
			}
		}
	}
	return size
}()

// Errors of the decoders and readers of this package.
var (
	ErrMalformed = errors.New("wire: malformed")
	ErrTooLarge  = errors.New("wire: too large")

	// ErrObsoleteForm is the error for a frame that is one CBOR map, as the Go SDK of 0.1.0 sends it.
	ErrObsoleteForm = fmt.Errorf("%w: the frame has no type before its CBOR map", ErrMalformed)

	errTruncated = fmt.Errorf("%w: the frame ends inside its header", ErrMalformed)
)

// header holds the fields of a message header. Its strings share memory with the frame.
type header struct {
	typ              Type
	ack              AckMode
	kind             Kind
	again            bool
	keep, more       bool
	once, request    bool
	code             Code
	timeoutMS, fault uint32

	id, instance, epoch, re, reInstance, incarnation, ref uint64

	to, from, tenant string
}

// append writes the header behind dst. It allocates unless dst has room for the largest numbers.
func (h *header) append(dst []byte) []byte {
	to, from, tenant := name(h.to), name(h.from), name(h.tenant)
	start := len(dst)
	dst = slices.Grow(dst, fixedHeader+maxNumbers)
	b := dst[start : start+fixedHeader+maxNumbers]
	b[0], b[2], b[3] = byte(h.typ), byte(h.ack), byte(h.kind)
	if h.once {
		b[2] |= ackOnce
	}
	if h.request {
		b[2] |= ackRequest
	}
	if h.keep {
		b[2] |= ackKeep
	}
	if h.more {
		b[2] |= ackMore
	}
	b[4], b[5], b[6] = byte(len(to)), byte(len(from)), byte(len(tenant))
	binary.BigEndian.PutUint64(b[7:], h.id)
	flags, end := byte(0), fixedHeader
	if h.instance != 0 {
		flags |= flagInstance
		binary.BigEndian.PutUint64(b[end:], h.instance)
		end += 8
	}
	if h.epoch != 0 {
		flags |= flagEpoch
		binary.BigEndian.PutUint64(b[end:], h.epoch)
		end += 8
	}
	if h.timeoutMS != 0 {
		flags |= flagTimeout
		binary.BigEndian.PutUint32(b[end:], h.timeoutMS)
		end += 4
	}
	if h.code != 0 {
		flags |= flagCode
		binary.BigEndian.PutUint16(b[end:], uint16(h.code))
		end += 2
	}
	if h.re != 0 || h.reInstance != 0 || h.fault != 0 {
		flags |= flagAnswer
		binary.BigEndian.PutUint64(b[end:], h.re)
		binary.BigEndian.PutUint64(b[end+8:], h.reInstance)
		binary.BigEndian.PutUint32(b[end+16:], h.fault)
		end += 20
	}
	if h.incarnation != 0 {
		flags |= flagIncarnation
		binary.BigEndian.PutUint64(b[end:], h.incarnation)
		end += 8
	}
	if h.ref != 0 {
		flags |= flagRef
		binary.BigEndian.PutUint64(b[end:], h.ref)
		end += 8
	}
	if h.again {
		flags |= flagAgain
	}
	b[1] = flags
	return append(append(append(dst[:start+end], to...), from...), tenant...)
}

// name leaves out names that are longer than any valid one: no reader accepts a frame without them.
func name(s string) string {
	if len(s) > maxName {
		return ""
	}
	return s
}

// parse reads a header and returns the payload, which is nil if it is empty.
func (h *header) parse(b []byte) (payload []byte, err error) {
	if len(b) < fixedHeader {
		return nil, errTruncated
	}
	flags := b[1]
	to, from, tenant := int(b[4]), int(b[5]), int(b[6])
	numbers := b[fixedHeader:]
	if len(numbers) < int(numbersSize[flags])+to+from+tenant {
		return nil, errTruncated
	}
	h.typ, h.ack, h.kind, h.again = Type(b[0]), AckMode(b[2]%ackOnce), Kind(b[3]), flags&flagAgain != 0
	h.keep, h.more = b[2]&ackKeep != 0, b[2]&ackMore != 0
	h.once, h.request = b[2]&ackOnce != 0, b[2]&ackRequest != 0
	h.id = binary.BigEndian.Uint64(b[7:])
	if flags&flagInstance != 0 {
		h.instance, numbers = binary.BigEndian.Uint64(numbers), numbers[8:]
	}
	if flags&flagEpoch != 0 {
		h.epoch, numbers = binary.BigEndian.Uint64(numbers), numbers[8:]
	}
	if flags&flagTimeout != 0 {
		h.timeoutMS, numbers = binary.BigEndian.Uint32(numbers), numbers[4:]
	}
	if flags&flagCode != 0 {
		h.code, numbers = Code(binary.BigEndian.Uint16(numbers)), numbers[2:]
	}
	if flags&flagAnswer != 0 {
		h.re, h.reInstance = binary.BigEndian.Uint64(numbers), binary.BigEndian.Uint64(numbers[8:])
		h.fault, numbers = binary.BigEndian.Uint32(numbers[16:]), numbers[20:]
	}
	if flags&flagIncarnation != 0 {
		h.incarnation, numbers = binary.BigEndian.Uint64(numbers), numbers[8:]
	}
	if flags&flagRef != 0 {
		h.ref, numbers = binary.BigEndian.Uint64(numbers), numbers[8:]
	}
	h.to, numbers = text(numbers[:to]), numbers[to:]
	h.from, numbers = text(numbers[:from]), numbers[from:]
	h.tenant, numbers = text(numbers[:tenant]), numbers[tenant:]
	if len(numbers) == 0 {
		return nil, nil
	}
	return numbers[:len(numbers):len(numbers)], nil
}

// text makes a string that shares memory with b.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
