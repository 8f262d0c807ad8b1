package hold

import (
	"imroute/mesh/wire"
)

// causeOf returns the cause for the context of an id whose session has ended with code. It takes no lock, because a
// guest reports losses under its own.
func (h *Held) causeOf(code wire.Code) error {
	switch reason := h.link.Reason.Load(); {
	case code == wire.Bye && reason != nil:
		return &wire.Error{Code: code, Text: *reason}
	case code == wire.Bye && h.program.accepting.Err() != nil: // a guest that closes says bye to its node
		return &wire.Error{Code: wire.ShuttingDown}
	case code == wire.ConnectionLost:
		return &wire.Error{Code: wire.LeaseLost, Text: "the connection to the node has ended"}
	case code == wire.Superseded:
		return &wire.Error{Code: wire.LeaseLost, Text: "the id has left its node, and the next one has not taken it in time"}
	}
	return &wire.Error{Code: code}
}

// noteReason remembers why the program gives the id up. Only the first reason counts.
func (h *Held) noteReason(reason string) {
	h.link.Reason.CompareAndSwap(nil, new(wire.Printable(reason, wire.MaxDescription)))
}
