package wire

import (
	"encoding/binary"
	"math"
	"unsafe"
)

// Heartbeats are most of the frames of an idle connection. The CBOR library would visit every field of a
// Frame for them, and double the stack of the connection's reader. So their usual bytes are spelled out here.
const (
	noFields  = "\xa0"
	clockKey  = "\x18\x1f\x1a" // key 31, and the start of a number of four bytes
	onlyClock = "\xa1" + clockKey
	withRetry = "\xa2\x0f\x19" // a map with two keys, key 15, and the start of a number of two bytes
)

// frameBytes is the memory of a frame.
type frameBytes [unsafe.Sizeof(Frame{})]byte

// appendHeartbeat appends the body of a usual ping or pong, and reports whether f is one.
func appendHeartbeat(dst []byte, f *Frame) ([]byte, bool) {
	if f.Type != TypePing && f.Type != TypePong {
		return dst, false
	}
	usual := Frame{Type: f.Type, Clock: f.Clock, RetryMS: f.RetryMS}
	switch {
	case *(*frameBytes)(unsafe.Pointer(f)) != *(*frameBytes)(unsafe.Pointer(&usual)):
	case f.RetryMS > math.MaxUint8 && f.RetryMS <= math.MaxUint16 && f.Clock > math.MaxUint16:
		dst = append(append(dst, byte(f.Type)), withRetry...)
		dst = append(binary.BigEndian.AppendUint16(dst, uint16(f.RetryMS)), clockKey...)
		return binary.BigEndian.AppendUint32(dst, f.Clock), true
	case f.RetryMS != 0:
	case f.Clock == 0:
		return append(append(dst, byte(f.Type)), noFields...), true
	case f.Clock > math.MaxUint16:
		dst = append(append(dst, byte(f.Type)), onlyClock...)
		return binary.BigEndian.AppendUint32(dst, f.Clock), true
	}
	return dst, false
}

// decodeHeartbeat reads the fields of a heartbeat without retry_ms, and reports whether these are such.
func decodeHeartbeat(fields []byte, f *Frame) bool {
	if len(fields) == len(onlyClock)+4 && string(fields[:len(onlyClock)]) == onlyClock {
		f.Clock = binary.BigEndian.Uint32(fields[len(onlyClock):])
		return true
	}
	return string(fields) == noFields
}
