package transport

import (
	"bytes"

	"imroute/mesh/wire"
)

// skimmer finds the type, the slot and the id of a JSON frame that is too large or too wrong to be decoded,
// so that its sender can be answered. It sees the text in pieces, and needs constant memory.
//
// It only splits the outermost object into members. Package wire decodes the three short ones.
type skimmer struct {
	Type   wire.Type // 0: missing or unknown
	ID     uint64    // 0: missing or no number
	Slot   uint32    // likewise
	Header int       // bytes of all finished members but the payload

	depth    int
	inString bool
	escaped  bool
	size     int      // of the present member, without white space
	start    [64]byte // its first bytes
	decoded  int      // members so far
}

// maxDecoded bounds the work for a text that repeats its type or id.
const maxDecoded = 8

// Write never fails.
func (s *skimmer) Write(text []byte) (int, error) {
	for _, c := range text {
		switch {
		case s.escaped:
			s.escaped = false
		case s.inString:
			s.escaped, s.inString = c == '\\', c != '"'
		case c == '"':
			s.inString = true
		case c == ' ', c == '\t', c == '\r', c == '\n':
			continue
		case c == '{', c == '[':
			if s.depth++; s.depth == 1 {
				continue
			}
		case c == '}', c == ']':
			if s.depth--; s.depth == 0 {
				s.endMember()
				continue
			}
		case c == ',' && s.depth == 1:
			s.endMember()
			continue
		}
		if s.size < len(s.start) {
			s.start[s.size] = c
		}
		s.size++
	}
	return len(text), nil
}

func (s *skimmer) endMember() {
	size := s.size
	member := s.start[:min(size, len(s.start))]
	s.size = 0
	named := func(name string) bool { return bytes.HasPrefix(member, []byte(`"`+name+`":`)) }
	if named("payload") || named("payload_b64") {
		return
	}
	s.Header += size
	if size > len(s.start) || s.decoded >= maxDecoded {
		return
	}
	switch {
	case named("type"):
		s.Type = s.decode(string(member)).Type
	case named("id"):
		s.ID = s.decode(`"type":"send",` + string(member)).ID
	case named("slot"):
		s.Slot = s.decode(`"type":"send",` + string(member)).Slot
	}
}

// decode returns a zero frame if the members are wrong.
func (s *skimmer) decode(members string) (f wire.Frame) {
	s.decoded++
	_ = wire.UnmarshalFrameJSON([]byte("{"+members+"}"), &f)
	return f
}
