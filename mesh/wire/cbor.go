package wire

import (
	"fmt"
	"math"

	"github.com/fxamacker/cbor/v2"
)

// Encoding is deterministic (RFC 8949 §4.2.1). Decoding has limits, because unauthenticated clients may send the
// bytes.
var (
	encMode  = must(cbor.CoreDetEncOptions().EncMode())
	decMode  = decoder(1024)
	longMode = decoder(math.MaxInt32)
)

// decoder returns a decoder for lists of up to maxList entries.
func decoder(maxList int) cbor.DecMode {
	return must(cbor.DecOptions{
		DupMapKey:        cbor.DupMapKeyEnforcedAPF,
		IndefLength:      cbor.IndefLengthForbidden,
		TagsMd:           cbor.TagsForbidden,
		MaxNestedLevels:  8,
		MaxArrayElements: maxList,
		MaxMapPairs:      1024,
	}.DecMode())
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(fmt.Sprintf("wire: bad CBOR options: %v", err)) // an option of this file is wrong
	}
	return v
}

// Marshal encodes v deterministically. It fails only for types that CBOR cannot represent.
func Marshal(v any) ([]byte, error) { return encMode.Marshal(v) }

// Unmarshal decodes exactly one value. Further bytes are an error, and so is a list of more than
// 1,024 entries. The result shares no memory with b.
func Unmarshal(b []byte, v any) error { return decMode.Unmarshal(b, v) }

// UnmarshalLong is Unmarshal for lists of any length. Use it only for what a node has written.
func UnmarshalLong(b []byte, v any) error { return longMode.Unmarshal(b, v) }

// unmarshalFirst decodes one value of at most MaxHeader bytes. It returns the bytes behind the
// value, or nil if there are none.
func unmarshalFirst(b []byte, v any) (rest []byte, err error) {
	head := b[:min(len(b), MaxHeader)]
	if rest, err = decMode.UnmarshalFirst(head, v); err != nil {
		return nil, err
	}
	if n := len(head) - len(rest); n < len(b) {
		return b[n:], nil
	}
	return nil, nil
}
