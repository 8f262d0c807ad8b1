package lane

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"imroute/mesh/wire"
)

// Most messages belong to a conversation: sender, recipient and epoch are those of an earlier
// message. The common fields travel once, in a record that defines a slot. Later messages name the
// slot and leave the common fields out.
//
// A slot is redefined only after all messages that used the slot are acknowledged. Both sides
// therefore agree on the meaning of every record, also after a repetition. When a session ends,
// both tables start empty again.

// contextSlots limits the memory on each side to a few hundred bytes times this number.
const contextSlots = 4096

// Context is the sender's handle for a conversation. All messages sent with one Context must have
// the same Tenant, To, Incarnation, Epoch, From, Instance and Kind. The zero value is ready to use.
// Only one goroutine at a time may use a Context.
type Context struct {
	lane *Session
	id   uint64
	slot uint16
	used bool // the first message defines no slot, in case there is no second one

	uninvited bool   // of the slot; a renewed token can change it within a conversation
	relay     uint64 // of the slot
}

// Lane returns the lane that the conversation has used, or nil. c may be nil.
func (c *Context) Lane() *Session {
	if c == nil {
		return nil
	}
	return c.lane
}

// definition is the part of a sender's slot that every message needs. The common fields are stored
// separately: this keeps the slots in use in the CPU cache.
type definition struct {
	id   uint64 // 0: free
	last uint64 // newest message that used the slot
}

// definitions holds the sender's slots. Session.mu guards it.
type definitions struct {
	slots   []definition
	commons []wire.Forward // by slot
	hand    int            // next slot that free looks at
	ids     uint64
}

// place chooses the form of message number n with context c. The peer acknowledged all up to acked.
func (d *definitions) place(s *Session, c *Context, m *wire.Forward, n, acked uint64) (kind byte, slot uint16) {
	if c == nil || m.Again != 0 || m.Re != 0 || m.After != 0 || m.IsRequest() || m.Trace != "" || m.Extended() {
		return kindMessage, 0
	}
	if c.lane == s && c.uninvited == m.Uninvited && c.relay == m.Relay && int(c.slot) < len(d.slots) && d.slots[c.slot].id == c.id && c.id != 0 {
		d.slots[c.slot].last = n
		return kindShort, c.slot
	}
	if c.lane != s {
		*c = Context{lane: s}
	}
	if !c.used {
		c.used = true
		return kindMessage, 0
	}
	at, ok := d.free(n, acked)
	if !ok {
		return kindMessage, 0
	}
	d.ids++
	d.slots[at], d.commons[at] = definition{id: d.ids, last: n}, common(m)
	c.slot, c.id, c.uninvited, c.relay = uint16(at), d.ids, m.Uninvited, m.Relay
	return kindDefine, c.slot
}

// free finds an unused slot. An old slot may be reused if it is acknowledged and was idle for as
// many messages as there are slots.
func (d *definitions) free(n, acked uint64) (int, bool) {
	if len(d.slots) < contextSlots {
		d.slots, d.commons = append(d.slots, definition{}), append(d.commons, wire.Forward{})
		return len(d.slots) - 1, true
	}
	for range 4 {
		at := d.hand
		d.hand = (d.hand + 1) % contextSlots
		if last := d.slots[at].last; last <= acked && last+contextSlots < n {
			return at, true
		}
	}
	return 0, false
}

// common returns a copy of the fields that all messages of a context share.
func common(m *wire.Forward) wire.Forward {
	c := *m
	c.Payload, c.Memo, c.Trace = nil, nil, ""
	c = c.Clone()
	c.Counter, c.Ack, c.Ref, c.LeftMS, c.Again, c.Re, c.ReInstance, c.Fault = 0, 0, 0, 0, 0, 0, 0, 0
	return c
}

// Flags of a short record.
const (
	shortAck  = 0x03
	shortRef  = 0x04
	shortLeft = 0x08

	shortFixed = 2 + 1 // slot and flags
)

// appendMessage appends the body of a record in the form that place chose.
func appendMessage(dst []byte, kind byte, slot uint16, m *wire.Forward) []byte {
	switch kind {
	case kindMessage:
		return wire.AppendForward(dst, m)
	case kindDefine:
		return wire.AppendForward(binary.BigEndian.AppendUint16(dst, slot), m)
	}
	flags := byte(m.Ack) & shortAck
	if m.Ref != 0 {
		flags |= shortRef
	}
	if m.LeftMS != 0 {
		flags |= shortLeft
	}
	dst = append(dst, byte(slot>>8), byte(slot), flags)
	dst = binary.AppendUvarint(dst, m.Counter)
	if m.Ref != 0 {
		dst = binary.AppendUvarint(dst, m.Ref)
	}
	if m.LeftMS != 0 {
		dst = binary.AppendUvarint(dst, uint64(m.LeftMS))
	}
	return append(dst, m.Payload...)
}

// readShort combines a short record with the common fields. m shares memory with body.
func readShort(body []byte, common *wire.Forward, m *wire.Forward) error {
	*m = *common
	flags := body[2]
	rest := body[shortFixed:]
	if flags&^(shortAck|shortRef|shortLeft) != 0 {
		return fmt.Errorf("flags %#x", flags)
	}
	ok := true
	number := func() uint64 {
		v, n := binary.Uvarint(rest)
		if n <= 0 {
			ok = false
			return 0
		}
		rest = rest[n:]
		return v
	}
	m.Ack = wire.AckMode(flags & shortAck)
	m.Counter = number()
	if flags&shortRef != 0 {
		m.Ref = number()
	}
	if flags&shortLeft != 0 {
		left := number()
		ok = ok && left <= math.MaxUint32
		m.LeftMS = uint32(left)
	}
	if !ok {
		return errors.New("a number cannot be read")
	}
	if len(rest) > 0 {
		m.Payload = rest[:len(rest):len(rest)]
	}
	return nil
}

// known is a slot of the receiver.
type known struct {
	m    wire.Forward // the common fields
	memo wire.Memo
}

// decodeReceived reads a message of any kind into m, and defines its slot if it has one.
func (p *peerState) decodeReceived(kind byte, body []byte, m *wire.Forward) error {
	switch kind {
	case kindMessage:
		return wire.DecodeForward(body, m)
	case kindDefine:
		slot := int(binary.BigEndian.Uint16(body))
		if slot >= contextSlots || slot > len(p.slots) {
			return fmt.Errorf("slot %d is out of place", slot)
		}
		if err := wire.DecodeForward(body[2:], m); err != nil {
			return err
		}
		if slot == len(p.slots) {
			p.slots = append(p.slots, new(known))
		}
		k := p.slots[slot]
		*k = known{m: common(m)}
		k.m.Memo, m.Memo = &k.memo, &k.memo
		return nil
	}
	slot := int(binary.BigEndian.Uint16(body))
	if slot >= len(p.slots) {
		return fmt.Errorf("slot %d was never defined", slot)
	}
	return readShort(body, &p.slots[slot].m, m)
}

// decodeKept reads a message of this side that is still in the log.
func (d *definitions) decodeKept(kind byte, body []byte, m *wire.Forward) error {
	switch kind {
	case kindMessage:
		return wire.DecodeForward(body, m)
	case kindDefine:
		return wire.DecodeForward(body[2:], m)
	}
	return readShort(body, &d.commons[binary.BigEndian.Uint16(body)], m)
}
