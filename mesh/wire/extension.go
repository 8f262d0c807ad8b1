package wire

import (
	"encoding/binary"
	"strings"
)

// A Forward may have an extension between its trace context and its
// payload. The bit that means keep in a client's frame announces it. It has three parts, each
// after its length as a uvarint:
//
//	To, if it is too long for the header · Share · Props

// Extended reports whether m has fields that need the extension.
func (m *Forward) Extended() bool { return len(m.Props) > 0 || m.Share != "" || m.longTo() != "" }

// longTo returns the topic of m if the header has no room for it.
func (m *Forward) longTo() string {
	if len(m.To) > maxName && (m.Kind == ToTopic || m.Kind == ToShare) {
		return m.To
	}
	return ""
}

// Bytes returns the size of the parts of m that have no small limit: its payload, its properties
// and a long topic.
func (m *Forward) Bytes() int { return len(m.Payload) + len(m.Props) + len(m.longTo()) }

func extensionSize(m *Forward) int {
	return 3*binary.MaxVarintLen32 + len(m.longTo()) + len(m.Share) + len(m.Props)
}

func appendExtension(dst []byte, m *Forward) []byte {
	for _, part := range [...]string{m.longTo(), m.Share, text(m.Props)} {
		dst = binary.AppendUvarint(dst, uint64(len(part)))
		dst = append(dst, part...)
	}
	return dst
}

// extension shares memory with the frame.
type extension struct{ to, share, props []byte }

// parse reads an extension and returns the payload, which is nil if it is empty.
func (e *extension) parse(b []byte) (payload []byte, err error) {
	for _, part := range [...]*[]byte{&e.to, &e.share, &e.props} {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return nil, errTruncated
		}
		end := n + int(size)
		if size > 0 {
			*part = b[n:end:end]
		}
		b = b[end:]
	}
	if len(b) == 0 {
		return nil, nil
	}
	return b, nil
}

// extend gives a shared frame the fields of f that its TCP form lacks. The properties lie in the
// spare capacity of that form.
func (s *Shared) extend(f *Frame) {
	if len(f.To) > maxName {
		s.frame.To = strings.Clone(f.To)
	}
	if len(f.Props) > 0 {
		s.frame.Props = append(s.tcp[len(s.tcp):], f.Props...)
	}
}
