package jsonframe

import (
	"strconv"
	"unsafe"

	"imroute/mesh/wire"
)

// isPlainPresence reports whether appendPresence writes all fields of f. It compares as hasRareFields does.
func isPlainPresence(f *wire.Frame) bool {
	rest := *f
	rest.Type, rest.Epoch, rest.Online, rest.Since, rest.LastSeen = 0, 0, 0, 0, 0
	rest.Client, rest.To, rest.Node = "", "", ""
	return *(*frameBytes)(unsafe.Pointer(&rest)) == zeroFrame
}

// appendPresence appends the state of an id. One login may cause hundreds of these.
func appendPresence(b []byte, f *wire.Frame) []byte {
	b = append(b, `{"type":"presence"`...)
	b = appendText(b, `,"client":`, f.Client)
	b = appendText(b, `,"to":`, f.To)
	b = appendDecimal(b, `,"epoch":"`, uint64(f.Epoch))
	b = appendText(b, `,"node":`, f.Node)
	b = strconv.AppendBool(append(b, `,"online":`...), f.Online != 0)
	b = appendDecimal(b, `,"since":"`, f.Since)
	b = appendDecimal(b, `,"last_seen":"`, f.LastSeen)
	return append(b, '}')
}
