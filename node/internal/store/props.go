package store

import (
	"encoding/binary"
	"slices"
)

// The properties of a message stand before its payload, after their length as a uvarint. So they are
// counted, recalled and deleted with it, and the rules of the stores need not know them.

// SetContent copies the payload of a message, and its wire.Forward.Props, which may be nil.
func (o *Op) SetContent(props, payload []byte) {
	o.HasProps = len(props) > 0
	if !o.HasProps {
		o.Payload = slices.Clone(payload)
		return
	}
	o.Payload = slices.Concat(binary.AppendUvarint(nil, uint64(len(props))), props, payload)
}

// Content is the reverse of SetContent. The results share memory with Payload.
func (o *Op) Content() (props, payload []byte) {
	if !o.HasProps {
		return nil, o.Payload
	}
	size, n := binary.Uvarint(o.Payload)
	if n <= 0 || size > uint64(len(o.Payload)-n) { // it was recalled
		return nil, nil
	}
	end := n + int(size)
	return o.Payload[n:end:end], o.Payload[end:]
}
