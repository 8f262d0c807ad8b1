package transport

import "golang.org/x/crypto/cryptobyte"

// Package tls does not negotiate the size of records, and does not show what a client has asked for.
// A server may always send smaller records, so it is enough to read the wish from the ClientHello.

const (
	recordHeader    = 5
	handshakeRecord = 22
	clientHello     = 1

	maxFragmentLength = 1  // extension of RFC 6066
	recordSizeLimit   = 28 // extension of RFC 8449

	// maxHello bounds the bytes that are kept of a ClientHello. A client with a larger one is not short
	// of memory.
	maxHello = 8 << 10
)

// helloReader watches the first bytes of a TLS connection.
type helloReader struct {
	pending []byte // the start of a record
	message []byte // the data of the records so far
}

// read takes the next bytes. Once it is done, it returns the most bytes of data that the client wants
// in a record. Package tls is left to refuse what is malformed.
func (h *helloReader) read(b []byte) (size int, done bool) {
	h.pending = append(h.pending, b...)
	for len(h.pending) >= recordHeader {
		length := int(h.pending[3])<<8 | int(h.pending[4])
		if h.pending[0] != handshakeRecord || length == 0 || len(h.message)+length > maxHello {
			return MaxRecord, true
		}
		if len(h.pending) < recordHeader+length {
			break
		}
		h.message = append(h.message, h.pending[recordHeader:][:length]...)
		h.pending = h.pending[recordHeader+length:]
		if h.message[0] != clientHello {
			return MaxRecord, true
		}
		var body cryptobyte.String
		if message := cryptobyte.String(h.message[1:]); message.ReadUint24LengthPrefixed(&body) {
			return askedSize(body), true
		}
	}
	return 0, false
}

// askedSize reads the body of a ClientHello.
func askedSize(hello cryptobyte.String) int {
	const versionAndRandom = 2 + 32
	var skipped, extensions cryptobyte.String
	if !hello.Skip(versionAndRandom) ||
		!hello.ReadUint8LengthPrefixed(&skipped) || // session id
		!hello.ReadUint16LengthPrefixed(&skipped) || // cipher suites
		!hello.ReadUint8LengthPrefixed(&skipped) || // compression methods
		!hello.ReadUint16LengthPrefixed(&extensions) {
		return MaxRecord
	}
	size := MaxRecord
	var kind uint16
	var value cryptobyte.String
	for extensions.ReadUint16(&kind) && extensions.ReadUint16LengthPrefixed(&value) {
		var limit uint16
		switch {
		case kind == maxFragmentLength && len(value) == 1 && value[0] >= 1 && value[0] <= 4:
			size = min(size, 256<<value[0])
		case kind == recordSizeLimit && value.ReadUint16(&limit) && limit >= MinRecord:
			size = min(size, int(limit)-1) // in TLS 1.3 the limit includes a byte for the type
		}
	}
	return size
}
