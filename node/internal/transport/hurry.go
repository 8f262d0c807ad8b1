package transport

import "imroute/node/internal/transport/direct"

// Hurried is a transport whose writes do not wait: see direct.Gate. It is for the session's writer.
type Hurried Stream

// layered is a Stream, or a transport that is built on one.
type layered interface{ base() *Stream }

var _ layered = (*Stream)(nil)

func (s *Stream) base() *Stream { return s }

// Hurry lets Transport.Write take up to direct.MaxBytes without waiting, until End. It returns nil if t
// cannot promise that now.
func Hurry(t Transport) *Hurried {
	l, ok := t.(layered)
	if !ok || !direct.Possible {
		return nil
	}
	s := l.base()
	if s.raw.fd == nil || !s.raw.gate.Begin() {
		return nil
	}
	return (*Hurried)(s)
}

// End reports whether all has been written. Otherwise Flush must follow.
func (h *Hurried) End() (complete bool) { return h.raw.gate.End() }

// Flush waits until the rest is written. After an error, touched says whether any byte has left since
// Hurry. No further one will.
func (h *Hurried) Flush() (touched bool, err error) {
	touched, err = h.raw.gate.Flush(&h.raw)
	if err == nil {
		return touched, nil
	}
	(*Stream)(h).writeFailed(0, err)
	h.raw.torn = h.raw.torn || touched
	if !h.raw.torn {
		h.raw.gate.Discard() // the client can still learn why its session ends
	}
	return touched, err
}
