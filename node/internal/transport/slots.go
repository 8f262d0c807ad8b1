package transport

import (
	"bytes"
	"encoding/binary"
	"strconv"

	"imroute/mesh/wire"
)

// SlotCodec is a Codec whose connection can carry slots. A slot's frames are encoded like any other, and get
// their number when they are written. So a message to a group is still encoded only once.
type SlotCodec interface {
	Codec

	// AppendInSlot appends a frame that this codec has encoded, as a frame of that slot. tail is the rest of
	// the frame, or nil: see Frames.
	AppendInSlot(dst []byte, slot uint32, frame, tail []byte) []byte

	// AppendBundle is AppendInSlot for up to wire.MaxBundle slots.
	AppendBundle(dst []byte, slots []uint32, frame []byte) []byte

	// IsDeliver reports whether such a frame is a deliver frame.
	IsDeliver(frame []byte) bool
}

var (
	_ SlotCodec = (*Binary)(nil)
	_ SlotCodec = (*JSON)(nil)
)

func (*Binary) AppendInSlot(dst []byte, slot uint32, frame, tail []byte) []byte {
	start := len(dst)
	dst = binary.BigEndian.AppendUint32(append(dst, 0, 0, 0, 0, wire.SlotPrefix), slot)
	dst = append(append(dst, frame[wire.LengthBytes:]...), tail...)
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-wire.LengthBytes))
	return dst
}

func (*Binary) AppendBundle(dst []byte, slots []uint32, frame []byte) []byte {
	return wire.AppendBundle(dst, slots, frame[wire.LengthBytes:])
}

func (*Binary) IsDeliver(frame []byte) bool {
	return wire.Type(frame[wire.LengthBytes]) == wire.TypeDeliver
}

// Every frame that a node encodes in JSON begins with its type.
const (
	beforeType   = `{"type":"`
	deliverStart = beforeType + `deliver"`
)

func (*JSON) AppendInSlot(dst []byte, slot uint32, frame, tail []byte) []byte {
	afterType := endOfType(frame)
	dst = append(append(dst, frame[:afterType]...), `,"slot":`...)
	dst = strconv.AppendUint(dst, uint64(slot), 10)
	return append(append(dst, frame[afterType:]...), tail...)
}

func (*JSON) AppendBundle(dst []byte, slots []uint32, frame []byte) []byte {
	afterType := endOfType(frame)
	dst = append(append(dst, frame[:afterType]...), `,"to_slots":[`...)
	for _, slot := range slots {
		dst = append(strconv.AppendUint(dst, uint64(slot), 10), ',')
	}
	dst[len(dst)-1] = ']'
	return append(dst, frame[afterType:]...)
}

func endOfType(frame []byte) int {
	return len(beforeType) + bytes.IndexByte(frame[len(beforeType):], '"') + 1
}

func (*JSON) IsDeliver(frame []byte) bool { return bytes.HasPrefix(frame, []byte(deliverStart)) }
