package packet

import (
	"encoding/binary"
	"slices"
	"unicode/utf8"
)

// A length precedes what it counts. Encoders reserve one byte for it, which is enough for most
// packets, and make space afterwards if it is not.

// begin appends the first byte of a packet and reserves its length.
func begin(dst []byte, t Type) (_ []byte, mark int) {
	return reserve(append(dst, byte(t)<<4|t.flags()))
}

func reserve(dst []byte) (_ []byte, mark int) { return append(dst, 0), len(dst) }

// finish sets the length at mark to the number of bytes after it.
func finish(dst []byte, mark int) []byte { return setLength(dst, mark, len(dst)-mark-1) }

func setLength(dst []byte, mark, length int) []byte {
	if length < 0x80 {
		dst[mark] = byte(length)
		return dst
	}
	var buf [MaxHeader]byte
	return slices.Replace(dst, mark, mark+1, appendVarint(buf[:0], length)...)
}

func appendUint16(dst []byte, n uint16) []byte { return binary.BigEndian.AppendUint16(dst, n) }

func appendBinary(dst, b []byte) []byte {
	b = b[:min(len(b), MaxString)]
	return append(appendUint16(dst, uint16(len(b))), b...)
}

func appendString(dst []byte, s string) []byte {
	if len(s) > MaxString {
		end := MaxString
		for end > 0 && !utf8.RuneStart(s[end]) {
			end--
		}
		s = s[:end]
	}
	return append(appendUint16(dst, uint16(len(s))), s...)
}

// bit returns mask if on is true, else 0.
func bit(on bool, mask byte) byte {
	if on {
		return mask
	}
	return 0
}
