package transport

import (
	"encoding/binary"
	"net"

	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/netconn"
)

// Abandoned reports whether the client of a connection from which nothing was read has left, and has sent
// nothing that must still be processed. It neither reads nor waits.
func (e Encryption) Abandoned(c net.Conn) bool {
	if placed, ok := c.(*guard.Conn); ok && placed.Dismissed() {
		return true // closed here, for a newer connection
	}
	if !netconn.HungUp(c) {
		return false
	}
	if e.Config != nil {
		return true
	}
	var sent [2048]byte
	n := peek(c, sent[:])
	return n < len(sent) && onlyOpens(sent[:n])
}

// onlyOpens reports whether sent, which is all that a client has sent, ends with its login or before. A
// sensor may send a message after its login, and leave without reading.
func onlyOpens(sent []byte) bool {
	const lengthSize = 4
	if len(sent) <= lengthSize {
		return true
	}
	switch dialectOf(sent) {
	case SpeaksBinary:
		return uint32(len(sent)-lengthSize) <= binary.BigEndian.Uint32(sent)
	case SpeaksMQTT:
		length, size := binary.Uvarint(sent[1:])
		return size > 0 && uint64(len(sent)-1-size) <= length
	case SpeaksHTTP: // a WebSocket client must wait for the answer
		return true
	default:
		return false
	}
}
