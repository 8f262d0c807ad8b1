package wire

import (
	"encoding/binary"
	"fmt"
)

// SlotPrefix stands in place of the type in a binary frame of a slot. The slot's number follows in four bytes,
// and then the frame's type and fields. docs/reference/slots.md has the rules.
const SlotPrefix = 45

const slotBytes = 1 + 4

// appendSlot appends the prefix of a frame, if the frame belongs to a slot.
func appendSlot(dst []byte, slot uint32) []byte {
	if slot == 0 {
		return dst
	}
	return binary.BigEndian.AppendUint32(append(dst, SlotPrefix), slot)
}

// decodeInSlot reads a frame that begins with SlotPrefix.
func decodeInSlot(body []byte, f *Frame) error {
	if len(body) <= slotBytes {
		return errTruncated
	}
	slot := binary.BigEndian.Uint32(body[1:])
	if slot == 0 {
		return fmt.Errorf("%w: slot 0: numbers begin at 1", ErrMalformed)
	}
	err := decodeFrame(body[slotBytes:], f)
	f.Slot = slot
	return err
}
