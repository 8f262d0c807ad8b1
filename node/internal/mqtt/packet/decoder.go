package packet

import (
	"encoding/binary"
	"fmt"
)

// decoder reads the fields of one body. It keeps the first error, after which every field is zero
// and no bytes are left, so callers check once at the end.
type decoder struct {
	rest []byte
	typ  Type
	v    Version
	err  error
}

// newDecoder checks what the header and the sender alone decide.
func newDecoder(h Header, body []byte, v Version, from Sender) decoder {
	d := decoder{rest: body, typ: h.Type, v: v}
	d.checkHeader(h, from)
	return d
}

func (d *decoder) checkHeader(h Header, from Sender) {
	if !h.Type.sentBy(from, d.v) {
		d.fail(ProtocolError, "the other side sends this packet")
	}
	// Only 5.0 demands the shortest encoding, and some small 3.1.1 clients pad their lengths.
	if d.v == V5 && h.Size > 1+varintSize(h.Len) {
		d.fail(MalformedPacket, "the length is not in its shortest encoding")
	}
}

func (d *decoder) fail(r Reason, format string, args ...any) {
	if d.err == nil {
		d.err = &Error{Reason: r, Text: d.typ.String() + ": " + fmt.Sprintf(format, args...)}
	}
	d.rest = nil
}

// check keeps the result of a check of a field.
func (d *decoder) check(err error) {
	if err != nil && d.err == nil {
		d.err = err
		d.rest = nil
	}
}

func (d *decoder) more() bool { return len(d.rest) > 0 }

// end returns the first error. Bytes that are left over are one.
func (d *decoder) end() error {
	if d.more() {
		d.fail(MalformedPacket, "%d bytes follow the last field", len(d.rest))
	}
	return d.err
}

// take returns the next n bytes, or nil if there are fewer.
func (d *decoder) take(n int) []byte {
	if n > len(d.rest) {
		d.fail(MalformedPacket, "a field of %d bytes has only %d left", n, len(d.rest))
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) byte() byte {
	if b := d.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (d *decoder) uint16() uint16 {
	if b := d.take(2); b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

func (d *decoder) uint32() uint32 {
	if b := d.take(4); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

func (d *decoder) varint() uint32 {
	value, n := parseVarint(d.rest)
	if n != varintSize(int(value)) {
		d.fail(MalformedPacket, "a variable byte integer is cut off, too long or not in its shortest encoding")
		return 0
	}
	d.rest = d.rest[n:]
	return value
}

func (d *decoder) bool() bool {
	b := d.byte()
	if b > 1 {
		d.fail(ProtocolError, "a property is %d instead of 0 or 1", b)
	}
	return b == 1
}

func (d *decoder) binary() []byte { return d.take(int(d.uint16())) }

func (d *decoder) string() string {
	s := string(d.binary())
	if !ValidString(s) {
		d.fail(MalformedPacket, "a string is not UTF-8 or contains U+0000")
		return ""
	}
	return s
}

func (d *decoder) topic() string {
	name := d.string()
	d.check(checkTopicSyntax(name))
	return name
}

func (d *decoder) filter() string {
	filter := d.string()
	d.check(CheckFilter(filter))
	return filter
}

func (d *decoder) packetID() uint16 { return nonZero(d, d.uint16(), "the packet identifier") }

func (d *decoder) reason() Reason {
	r := Reason(d.byte())
	if !r.ValidIn(d.typ) {
		d.fail(ProtocolError, "%s is not one of its reason codes", r)
	}
	return r
}

func nonZero[T uint16 | uint32](d *decoder, value T, what string) T {
	if value == 0 {
		d.fail(ProtocolError, "%s is 0", what)
	}
	return value
}
