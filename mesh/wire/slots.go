package wire

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// SlotPrefix stands in place of the type in a binary frame of a slot. The slot's number follows in four bytes,
// and then the frame's type and fields. node/hold/PROTOCOL.md has the rules.
const SlotPrefix = 45

const slotBytes = 1 + 4

// BundlePrefix is SlotPrefix for a frame of several slots. Their count follows in two bytes, and then their numbers.
const BundlePrefix = 50

// MaxBundle is the most slots that one frame can name.
const MaxBundle = 4096

// maxBundleText bounds their list in JSON before it is parsed, and leaves space for indentation.
const maxBundleText = 32 * MaxBundle

var errBundle = fmt.Errorf("want an array of 1 to %d slot numbers, which begin at 1", MaxBundle)

func validBundle(slots []uint32) bool {
	return len(slots) > 0 && len(slots) <= MaxBundle && !slices.Contains(slots, 0)
}

// appendSlot appends the prefix of a frame, if the frame belongs to slots.
func appendSlot(dst []byte, f *Frame) []byte {
	switch {
	case len(f.ToSlots) > 0:
		return appendBundlePrefix(dst, f.ToSlots)
	case f.Slot != 0:
		return binary.BigEndian.AppendUint32(append(dst, SlotPrefix), f.Slot)
	}
	return dst
}

func appendBundlePrefix(dst []byte, slots []uint32) []byte {
	dst = binary.BigEndian.AppendUint16(append(dst, BundlePrefix), uint16(len(slots)))
	for _, slot := range slots {
		dst = binary.BigEndian.AppendUint32(dst, slot)
	}
	return dst
}

// AppendBundle appends a binary frame for 1 to MaxBundle slots. body is an encoded frame without its length.
func AppendBundle(dst []byte, slots []uint32, body []byte) []byte {
	start := len(dst)
	dst = appendBundlePrefix(append(dst, 0, 0, 0, 0), slots)
	return setLength(append(dst, body...), start)
}

// SplitBundle reverses AppendBundle for a frame without its length. body shares memory with bundle.
func SplitBundle(bundle []byte) (slots []uint32, body []byte, err error) {
	const head = 1 + 2
	if len(bundle) < head {
		return nil, nil, errTruncated
	}
	count, numbers := int(binary.BigEndian.Uint16(bundle[1:])), bundle[head:]
	if len(numbers) <= 4*count {
		return nil, nil, errTruncated
	}
	slots = make([]uint32, count)
	for i := range slots {
		slots[i] = binary.BigEndian.Uint32(numbers[4*i:])
	}
	if !validBundle(slots) {
		return nil, nil, fmt.Errorf("%w: to_slots: %w", ErrMalformed, errBundle)
	}
	return slots, numbers[4*count:], nil
}

func decodeBundle(bundle []byte, f *Frame) error {
	slots, body, err := SplitBundle(bundle)
	if err != nil {
		return err
	}
	err = decodeFrame(body, f)
	f.ToSlots = slots
	return err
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
