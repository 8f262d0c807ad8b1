// Package jsonframe is the fast path of the JSON form, for the frames that travel once for each
// message (send, deliver, ack and result), for presence states and for the heartbeats of idle connections.
//
// Package wire defines the form. This package gives the same results without allocating, and leaves
// every other frame and every error to wire. Fuzz tests compare the two.
package jsonframe

import (
	"encoding/json/jsontext"
	"strconv"
	"unicode/utf8"
	"unsafe"

	"imroute/mesh/wire"
)

// Append appends the same bytes as wire.AppendFrameJSON. It keeps nothing of f.
func Append(dst []byte, f *wire.Frame) ([]byte, error) {
	if f.Type == wire.TypePresence && isPlainPresence(f) {
		return appendPresence(dst, f), nil
	}
	start := opening(f.Type)
	if start == "" || f.Ack > wire.AckClient || !f.Kind.Known() || hasRareFields(f) {
		onHeap := *f // the caller's frame may stay on the stack
		return wire.AppendFrameJSON(dst, &onHeap)
	}
	b := append(dst, start...)
	if f.Kind != wire.ToClient {
		b = appendText(b, `,"kind":`, f.Kind.String())
	}
	b = appendText(b, `,"to":`, f.To)
	b = appendText(b, `,"from":`, f.From)
	b = appendDecimal(b, `,"id":"`, f.ID)
	b = appendDecimal(b, `,"instance":"`, f.Instance)
	if f.Ack != wire.AckNone {
		b = appendText(b, `,"ack":`, f.Ack.String())
	}
	b = appendNumber(b, `,"timeout_ms":`, f.TimeoutMS)
	if f.Code != wire.None {
		b = appendNumber(b, `,"code":`, uint32(f.Code))
		b = appendText(b, `,"reason":`, f.Code.String())
	}
	b = appendDecimal(b, `,"epoch":"`, uint64(f.Epoch))
	b = appendText(b, `,"node":`, f.Node)
	b = appendNumber(b, `,"retry_ms":`, f.RetryMS)
	b = appendNumber(b, `,"count":`, f.Count)
	b = appendDecimal(b, `,"re":"`, f.Re)
	b = appendDecimal(b, `,"re_instance":"`, f.ReInstance)
	b = appendNumber(b, `,"clock":`, f.Clock)
	if f.Keep != 0 {
		b = append(b, `,"keep":true`...)
	}
	b = appendDecimal(b, `,"seq":"`, f.Seq)
	b = appendDecimal(b, `,"at":"`, f.At)
	b = appendDecimal(b, `,"time":"`, f.Time)
	b = appendText(b, `,"traceparent":`, f.Trace)
	if f.Replayed != 0 {
		b = append(b, `,"replayed":true`...)
	}
	return append(appendPayload(b, f.Payload), '}'), nil
}

// opening returns the first bytes of a frame, or "" for a type that is not frequent.
func opening(t wire.Type) string {
	switch t {
	case wire.TypeSend:
		return `{"type":"send"`
	case wire.TypeDeliver:
		return `{"type":"deliver"`
	case wire.TypeAck:
		return `{"type":"ack"`
	case wire.TypeResult:
		return `{"type":"result"`
	case wire.TypePing:
		return `{"type":"ping"`
	case wire.TypePong:
		return `{"type":"pong"`
	}
	return ""
}

// frameBytes is the memory of a frame.
type frameBytes [unsafe.Sizeof(wire.Frame{})]byte

var zeroFrame frameBytes

// hasRareFields reports whether f may have a field that Append does not write. It compares memory,
// so that a field which is added to Frame later counts as rare and cannot be lost.
func hasRareFields(f *wire.Frame) bool {
	rest := *f
	rest.Type, rest.Kind, rest.Ack, rest.Code, rest.Keep, rest.Replayed = 0, 0, 0, 0, 0, 0
	rest.To, rest.From, rest.Node, rest.Trace = "", "", "", ""
	rest.ID, rest.Instance, rest.Epoch, rest.Re, rest.ReInstance = 0, 0, 0, 0, 0
	rest.TimeoutMS, rest.Count, rest.Clock, rest.Seq, rest.At, rest.Time = 0, 0, 0, 0, 0, 0
	rest.Payload, rest.RetryMS = nil, 0
	return *(*frameBytes)(unsafe.Pointer(&rest)) != zeroFrame
}

// appendDecimal appends a 64-bit field unless it is zero. key ends with the opening quote.
func appendDecimal(b []byte, key string, v uint64) []byte {
	if v == 0 {
		return b
	}
	return append(strconv.AppendUint(append(b, key...), v, 10), '"')
}

func appendNumber(b []byte, key string, v uint32) []byte {
	if v == 0 {
		return b
	}
	return strconv.AppendUint(append(b, key...), uint64(v), 10)
}

func appendText(b []byte, key, s string) []byte {
	if s == "" {
		return b
	}
	return appendQuoted(append(b, key...), unsafe.Slice(unsafe.StringData(s), len(s)))
}

func appendQuoted(b, text []byte) []byte {
	if plainPrefix(text) == len(text) {
		return append(append(append(b, '"'), text...), '"')
	}
	b, _ = jsontext.AppendQuote(b, text) // replaces what is not valid UTF-8
	return b
}

func appendPayload(b, payload []byte) []byte {
	if len(payload) == 0 {
		return b
	}
	if isText(payload) {
		return appendQuoted(append(b, `,"payload":`...), payload)
	}
	b = append(b, `,"payload_b64":"`...)
	return append(appendBase64(b, payload), '"')
}

// isText reports whether a payload is UTF-8 which escapes do not more than double.
func isText(payload []byte) bool {
	rest := payload[plainPrefix(payload):]
	if !utf8.Valid(rest) {
		return false
	}
	room := len(payload)
	for _, c := range rest {
		switch {
		case c == '"', c == '\\', c == '\n', c == '\t', c == '\r':
			room--
		case c < ' ':
			room -= len(`\u0000`) - 1
		}
		if room < 0 {
			return false
		}
	}
	return true
}
