package jsonframe

import (
	"encoding/base64"
	"encoding/binary"
	"slices"

	vector "github.com/segmentio/asm/base64"
)

// vectorFrom is the size of a payload from which on vector instructions encode base64 faster. On some
// processors their start costs as much as a few hundred bytes.
const vectorFrom = 384

// pairs has the two characters for each value of twelve bits, the first one in the low byte.
var pairs = func() (table [1 << 12]uint16) {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	for v := range table {
		table[v] = uint16(alphabet[v>>6]) | uint16(alphabet[v&63])<<8
	}
	return table
}()

// appendBase64 is base64.StdEncoding.AppendEncode, and leaves room for the end of a frame.
func appendBase64(b, payload []byte) []byte {
	start, size := len(b), base64.StdEncoding.EncodedLen(len(payload))
	b = slices.Grow(b, size+len(`"}`))[:start+size]
	out := b[start:]
	if len(payload) >= vectorFrom {
		vector.StdEncoding.Encode(out, payload)
		return b
	}
	for len(payload) >= 8 { // six bytes at a time
		w := binary.BigEndian.Uint64(payload)
		first := uint64(pairs[w>>52]) | uint64(pairs[w>>40&0xfff])<<16
		second := uint64(pairs[w>>28&0xfff]) | uint64(pairs[w>>16&0xfff])<<16
		binary.LittleEndian.PutUint64(out, first|second<<32)
		payload, out = payload[6:], out[8:]
	}
	base64.StdEncoding.Encode(out, payload)
	return b
}
