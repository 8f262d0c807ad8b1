package jsonframe

import (
	"bytes"
	"encoding/json/jsontext"
	"math"
	"strings"
	"unsafe"

	"github.com/segmentio/asm/base64"

	"imroute/mesh/wire"
)

// Decoder reads frames. The zero value is ready. It is for one goroutine at a time.
type Decoder struct {
	payload *wire.Buffer // of the last frame, if that had to be converted
}

// Decode has the results of wire.UnmarshalFrameJSON. But as with wire.DecodeFrame, a frequent frame
// may share memory with text. It is valid until the next call of Decode or Release.
func (d *Decoder) Decode(text []byte, f *wire.Frame) error {
	d.Release()
	if d.frequent(text, f) {
		return nil
	}
	d.Release()
	return wire.UnmarshalFrameJSON(text, f)
}

// Release frees the memory of the last frame. It may be called again.
func (d *Decoder) Release() {
	d.payload.Release()
	d.payload = nil
}

// frequent reads a frequent frame. It returns false for anything else, be it valid or not.
func (d *Decoder) frequent(text []byte, f *wire.Frame) bool {
	*f = wire.Frame{}
	s := scanner{text: text}
	if !s.skip('{') {
		return false
	}
	for hasPayload := false; ; {
		switch name := s.name(); name {
		case "payload":
			s.failed = s.failed || hasPayload
			f.Payload, hasPayload = d.textPayload(&s), true
		case "payload_b64":
			s.failed = s.failed || hasPayload
			f.Payload, hasPayload = d.binaryPayload(&s), true
		default:
			s.field(name, f)
		}
		if s.failed || !s.skip(',') {
			break
		}
	}
	if len(f.Payload) == 0 {
		f.Payload = nil
	}
	return !s.failed && s.skip('}') && s.at == len(text) && f.Type != 0
}

// textPayload reads a string with any characters.
func (d *Decoder) textPayload(s *scanner) []byte {
	if !s.skip('"') {
		s.failed = true
		return nil
	}
	start := s.at
	end := start + plainPrefix(s.text[start:])
	if end < len(s.text) && s.text[end] == '"' {
		s.at = end + 1
		return s.text[start:end:end]
	}
	for ; end < len(s.text) && s.text[end] != '"'; end++ {
		if s.text[end] == '\\' {
			end++
		}
	}
	if s.failed || end >= len(s.text) {
		s.failed = true
		return nil
	}
	s.at = end + 1
	d.payload = wire.GetBuffer(end - start)
	b, err := jsontext.AppendUnquote(d.payload.B[:0], s.text[start-1:s.at])
	s.failed = err != nil
	return b[:len(b):len(b)]
}

// binaryPayload reads a string of base64 without escapes.
func (d *Decoder) binaryPayload(s *scanner) []byte {
	opened := s.skip('"')
	size := bytes.IndexByte(s.text[s.at:], '"')
	if s.failed || !opened || size < 0 || size%4 != 0 {
		s.failed = true
		return nil
	}
	most := size / 4 * 3
	d.payload = wire.GetBuffer(most)
	n, err := base64.StdEncoding.Decode(d.payload.B, s.text[s.at:s.at+size])
	s.at += size + 1
	// Padding saves two bytes at most. A shorter result had line breaks, which JSON forbids here.
	s.failed = err != nil || n < most-2
	return d.payload.B[:n:n]
}

// scanner reads the values that are usual in a frame. Any other value sets failed.
type scanner struct {
	text   []byte
	at     int
	failed bool
}

// field reads the value of a field other than the payload.
func (s *scanner) field(name string, f *wire.Frame) {
	var err error
	switch name {
	case "type":
		f.Type = frequentType(s.plainString())
	case "slot":
		f.Slot = uint32(s.number(math.MaxUint32))
	case "credit":
		f.Credit = uint32(s.number(math.MaxUint32))
	case "kind":
		f.Kind, err = wire.ParseKind(s.plainString())
	case "to":
		f.To = s.plainString()
	case "from":
		f.From = s.plainString()
	case "id":
		f.ID = s.id()
	case "instance":
		f.Instance = s.quotedNumber()
	case "ack":
		f.Ack, err = wire.ParseAckMode(s.plainString())
	case "timeout_ms":
		f.TimeoutMS = uint32(s.number(math.MaxUint32))
	case "code":
		f.Code = wire.Code(s.number(math.MaxUint16))
	case "reason":
		s.plainString()
	case "epoch":
		f.Epoch = wire.Epoch(s.quotedNumber())
	case "node":
		f.Node = s.plainString()
	case "count":
		f.Count = uint32(s.number(math.MaxUint32))
	case "re":
		f.Re = s.id()
	case "re_instance":
		f.ReInstance = s.quotedNumber()
	case "clock":
		f.Clock = uint32(s.number(math.MaxUint32))
	case "keep":
		f.Keep = s.yes()
	case "request":
		f.Request = s.yes()
	case "replayed":
		f.Replayed = s.yes()
	case "seq":
		f.Seq = s.quotedNumber()
	case "at":
		f.At = s.quotedNumber()
	case "time":
		f.Time = s.quotedNumber()
	case "traceparent":
		f.Trace = strings.Clone(s.plainString()) // callers keep it
	default:
		s.failed = true
	}
	if err != nil {
		s.failed = true
	}
}

func frequentType(name string) wire.Type {
	switch name {
	case "send":
		return wire.TypeSend
	case "deliver":
		return wire.TypeDeliver
	case "ack":
		return wire.TypeAck
	case "result":
		return wire.TypeResult
	case "ping":
		return wire.TypePing
	case "pong":
		return wire.TypePong
	case "credit":
		return wire.TypeCredit
	}
	return 0
}

// next passes c if that is the next byte.
func (s *scanner) next(c byte) bool {
	if s.at < len(s.text) && s.text[s.at] == c {
		s.at++
		return true
	}
	return false
}

// skip is next after an optional space, which Python writes after commas and colons.
func (s *scanner) skip(c byte) bool {
	s.next(' ')
	return s.next(c)
}

// name reads the name of a field, and its colon. The result may be any bytes, since only known names count.
func (s *scanner) name() string {
	if rest := s.text[s.at:]; len(rest) >= len(`"":`)+shortName && rest[0] == '"' {
		size := firstQuote(rest[1:])
		if size == 8 {
			size += firstQuote(rest[9:])
		}
		if size < shortName && rest[size+2] == ':' {
			s.at += len(`"":`) + size
			return unsafe.String(&rest[1], size)
		}
	}
	name := s.plainString()
	if !s.skip(':') {
		s.failed = true
	}
	return name
}

// shortName is more than the length of any name in a frequent frame.
const shortName = 16

// plainString reads a string of ASCII without escapes. The result shares memory with the text.
func (s *scanner) plainString() string {
	opened := s.skip('"')
	rest := s.text[s.at:]
	size := plainPrefix(rest)
	s.at += size
	if !opened || !s.next('"') {
		s.failed = true
	}
	return unsafe.String(unsafe.SliceData(rest), size)
}

func (s *scanner) quotedNumber() uint64 {
	opened := s.skip('"')
	v, size := decimal(s.text[s.at:])
	s.at += size
	if !opened || size == 0 || !s.next('"') {
		s.failed = true
	}
	return v
}

func (s *scanner) number(most uint64) uint64 {
	s.next(' ')
	v, size := decimal(s.text[s.at:])
	if size == 0 || v > most || size > 1 && s.text[s.at] == '0' {
		s.failed = true
	}
	s.at += size
	return v
}

// id reads a counter, which simple clients write without quotes.
func (s *scanner) id() uint64 {
	if s.skip('"') {
		s.at--
		return s.quotedNumber()
	}
	return s.number(math.MaxUint32)
}

// yes reads true.
func (s *scanner) yes() wire.Flag {
	s.next(' ')
	if !bytes.HasPrefix(s.text[s.at:], []byte("true")) {
		s.failed = true
		return 0
	}
	s.at += len("true")
	return 1
}
