package jsonframe

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// Words with the same value in each of their eight bytes are multiples of each.
const (
	each     = 0x0101010101010101
	highBits = 0x80 * each
)

// plainPrefix returns how many of the first bytes are ASCII that a JSON string need not escape.
func plainPrefix(b []byte) int {
	n := 0
	for ; n+8 <= len(b); n += 8 {
		// A subtraction sets the high bit of a byte that is too small. Its borrow can only mark
		// later bytes, so the first mark is exact.
		w := binary.LittleEndian.Uint64(b[n:])
		control := w - ' '*each
		quote := (w ^ '"'*each) - each
		backslash := (w ^ '\\'*each) - each
		if marks := (w | control | quote | backslash) & highBits; marks != 0 {
			return n + bits.TrailingZeros64(marks)/8
		}
	}
	for n < len(b) && b[n] >= ' ' && b[n] < utf8.RuneSelf && b[n] != '"' && b[n] != '\\' {
		n++
	}
	return n
}

// firstQuote returns the index of the first quotation mark among eight bytes, or 8.
func firstQuote(b []byte) int {
	w := binary.LittleEndian.Uint64(b) ^ '"'*each
	return bits.TrailingZeros64((w-each)&^w&highBits) / 8
}

// eightDigits returns the value of the first eight bytes of b, if all are decimal digits.
func eightDigits(b []byte) (uint64, bool) {
	if len(b) < 8 {
		return 0, false
	}
	w := binary.LittleEndian.Uint64(b)
	if ((w+(0x7f-'9')*each)|(w-'0'*each))&highBits != 0 {
		return 0, false
	}
	w -= '0' * each
	w = (w*10 + w>>8) & 0x00ff00ff00ff00ff   // four numbers of two digits
	w = (w*100 + w>>16) & 0x0000ffff0000ffff // two of four
	return (w*10000 + w>>32) & 0xffffffff, true
}

// decimal reads the digits at the start of b, and returns their value and their number. That number
// is 0 if there are more than twenty, or the value needs more than 64 bits.
func decimal(b []byte) (v uint64, n int) {
	for n < 16 {
		eight, ok := eightDigits(b[n:])
		if !ok {
			break
		}
		v, n = v*1e8+eight, n+8
	}
	for ; n < len(b) && b[n]-'0' <= 9; n++ {
		digit := uint64(b[n] - '0')
		if n >= 19 && (n > 19 || v > (1<<64-1-digit)/10) {
			return 0, 0
		}
		v = v*10 + digit
	}
	return v, n
}
