package handover

import (
	"fmt"

	"imroute/mesh/wire"
)

// Outgoing is a stored message that is a part of a save.
type Outgoing struct {
	Kind    wire.Kind `cbor:"1,keyasint,omitempty"`
	To      string    `cbor:"2,keyasint"`
	Payload []byte    `cbor:"3,keyasint,omitempty"`
	Key     uint64    `cbor:"4,keyasint,omitempty"` // see client.KeepOnce
	Data    string    `cbor:"5,keyasint,omitempty"`
	Trace   string    `cbor:"6,keyasint,omitempty"`

	Schedule string `cbor:"7,keyasint,omitempty"` // the key of a scheduled message
	Due      uint64 `cbor:"8,keyasint,omitempty"`
	Removes  bool   `cbor:"9,keyasint,omitempty"` // it is no message, and removes the one with that key

	ToKind bool `cbor:"10,keyasint,omitempty"` // it is refused unless its recipient is an id of a kind
}

// Limits of the messages of one save.
const (
	MaxOutgoing      = 1000
	MaxOutgoingBytes = 4 << 20
)

func sizeOf(messages []Outgoing) (size int) {
	for i := range messages {
		size += len(messages[i].Payload) + len(messages[i].Data)
	}
	return size
}

// CheckOutgoing returns which limit the messages of a save exceed, or nil.
func CheckOutgoing(messages []Outgoing) error {
	if size := sizeOf(messages); len(messages) > MaxOutgoing || size > MaxOutgoingBytes {
		return wire.Errorf(wire.TooLarge, "%d messages with %d bytes: one write takes at most %d with %d bytes together. "+
			"Send to a group, or let the id send itself a job that continues", len(messages), size, MaxOutgoing, MaxOutgoingBytes)
	}
	return nil
}

// Refusal returns the error of a save whose message with an index is refused.
func (o *Outgoing) Refusal(index int, why *wire.Error) *wire.Error {
	to := fmt.Sprintf("%.80q", o.To)
	if o.Kind == wire.ToGroup {
		to = "group " + to
	}
	code := why.Code
	if code == wire.Timeout || code == wire.Unknown { // that of a check, before anything was written
		code = wire.Unavailable
	}
	return wire.Errorf(code, "nothing was written, because message %d, to %s, is refused: %s", index+1, to, why.Text)
}
