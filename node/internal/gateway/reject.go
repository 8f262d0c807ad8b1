package gateway

import (
	"errors"
	"strings"

	"imroute/mesh/wire"
)

// reject answers a frame that is invalid, or that the codec has skipped. The mistake costs that
// frame only. The result has no id if the frame had none that could be read.
//
// Frames that never get a result end the session instead: reject then returns why.
func (r *reader) reject(f *wire.Frame, err error) *wire.Error {
	s := r.s
	unreadable := f.Type == 0 && errors.Is(err, wire.ErrReadPast)
	if !unreadable && !f.Type.GetsResult() {
		return wire.Errorf(wire.ProtocolError, "%v", err)
	}
	if f.Type == wire.TypeSend {
		s.g.st.MessagesIn.Add(1)
	}
	switch {
	case errors.Is(err, wire.ErrNoRoom):
		s.g.st.drop(DropNoRoom, 1)
		r.refuse(f, wire.Frame{Code: wire.Overloaded, Text: "too many large messages are under way: try again in a moment"})
	case errors.Is(err, wire.ErrTooLarge):
		s.g.st.drop(DropTooLarge, 1)
		r.refuse(f, wire.Frame{Code: wire.TooLarge, Text: strings.TrimPrefix(err.Error(), wire.ErrTooLarge.Error()+": ")})
	default:
		s.g.st.drop(DropMalformed, 1)
		r.refuse(f, wire.Frame{Code: wire.BadRequest, Text: strings.TrimPrefix(err.Error(), wire.ErrMalformed.Error()+": ")})
	}
	return nil
}
