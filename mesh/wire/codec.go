package wire

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// LengthBytes is the size of the length that stands before each frame on TCP.
const LengthBytes = 4

// hot reports whether frames of this type have a message header. See header.go.
func (t Type) hot() bool {
	return t == TypeSend || t == TypeDeliver || t == TypeAck || t == TypeResult || t == TypeEntry || t.Revises()
}

// stored returns the fields of a message that stand in front of its payload.
func (f *Frame) stored() Frame {
	g := Frame{
		Seq: f.Seq, At: f.At, Time: f.Time, Refs: f.Refs, Trace: f.Trace, Replayed: f.Replayed,
		Revised: f.Revised, Edited: f.Edited, Reactions: f.Reactions, Open: f.Open, Incomplete: f.Incomplete,
		Imported: f.Imported, Data: f.Data, Stopped: f.Stopped,
		Author: f.Author, Exclusive: f.Exclusive, StoppableBy: f.StoppableBy,
		Schedule: f.Schedule, Due: f.Due, Unschedule: f.Unschedule,
		Digest: f.Digest, FormerKey: f.FormerKey, Handover: f.Handover,
	}
	if f.Type.Revises() {
		g.Order, g.IfVersion = f.Order, f.IfVersion
		g.Key, g.Count, g.Offset, g.End = f.Key, f.Count, f.Offset, f.End
	}
	return g
}

// hasStored reports whether stored has any field. Most messages have none, and a Frame is too large
// to be built for nothing.
func (f *Frame) hasStored() bool {
	return f.Seq|f.At|f.Time|f.Digest|f.FormerKey != 0 || len(f.Refs) > 0 || f.Trace != "" || f.Replayed != 0 || f.Handover != 0 || f.hasState()
}

// hasState reports whether f has a field that comes with revisions.
func (f *Frame) hasState() bool {
	return f.Revised|f.Edited != 0 || f.Open|f.Incomplete|f.Imported != 0 || len(f.Reactions) > 0 || f.Type.Revises() ||
		f.Stopped != 0 || f.hasTerms() || f.Schedules()
}

// FrameSize is an upper bound for the bytes that AppendFrame appends.
func FrameSize(f *Frame) int {
	n := LengthBytes + slotBytes + fixedHeader + maxNumbers + len(f.To) + len(f.From) + len(f.Node) + len(f.Payload)
	n += 4 * len(f.ToSlots)
	if f.hasStored() {
		n += 73 + len(f.Trace)
		for _, r := range f.Refs {
			n += 20 + len(r.To)
		}
	}
	if f.hasState() {
		n += 128 + len(f.Key) + len(f.Data) + len(f.StoppableBy)
		n += 21 + len(f.Schedule) + len(f.Unschedule)
		for _, r := range f.Reactions {
			n += 12 + len(r.Key)
		}
	}
	if f.Order|f.IfVersion != 0 {
		n += 22
	}
	if f.Type.hot() && f.Type != TypeResult {
		return n
	}
	n += 256 + len(f.Client) + len(f.Token) + len(f.Text) + len(f.Tenant) + len(f.Addr) + len(f.Key) // 256: keys and numbers

	n += 48 + len(f.Data) + len(f.OwnData) + len(f.Claim) // 48: the keys and numbers that come with these
	n += 49                                               // the fields of slots
	n += 21 + len(f.Ticket)                               // and of resume
	n += 5 + len(f.Description)
	for _, list := range [...][]string{f.Addrs, f.Groups, f.IDs, f.MissedIDs, f.Left} {
		for _, s := range list {
			n += 3 + len(s)
		}
	}
	return n
}

// AppendFrame appends f in its TCP form, beginning with the length. AppendFrame keeps nothing of f.
// For send, deliver and ack it allocates only if dst is too short. Other clients accept the frame
// only if Validate does.
func AppendFrame(dst []byte, f *Frame) []byte {
	start := len(dst)
	dst = appendSlot(append(dst, 0, 0, 0, 0), f)
	if !f.Type.hot() {
		if heartbeat, ok := appendHeartbeat(dst, f); ok {
			return setLength(heartbeat, start)
		}
		return setLength(appendFields(append(dst, byte(f.Type)), *f), start)
	}
	h := header{typ: f.Type, id: f.ID, instance: f.Instance}
	if f.Type == TypeResult {
		h.instance, h.code, h.from = 0, f.Code, f.Node
		dst = h.append(dst)
		if f.RetryMS != 0 || f.Text != "" || f.Count != 0 || f.Missed != 0 || len(f.MissedIDs) != 0 || f.Seq|f.At|f.Before != 0 ||
			f.TokenMS != 0 || f.Claim != "" {
			dst = appendFields(dst, resultFields{
				RetryMS: f.RetryMS, Text: f.Text, Count: f.Count, Missed: f.Missed, MissedIDs: f.MissedIDs, Seq: f.Seq, At: f.At,
				Before: f.Before, TokenMS: f.TokenMS, Claim: f.Claim,
			})
		}
		return setLength(dst, start)
	}
	h.to, h.from, h.kind, h.ack, h.epoch, h.timeoutMS = f.To, f.From, f.Kind, f.Ack, uint64(f.Epoch), f.TimeoutMS
	h.re, h.reInstance, h.fault, h.keep, h.code = f.Re, f.ReInstance, f.Fault, f.Keep != 0, f.Code
	h.more, h.once, h.request = f.hasStored(), f.Once != 0, f.Request != 0
	if dst = h.append(dst); h.more {
		dst = appendFields(dst, f.stored())
	}
	return setLength(append(dst, f.Payload...), start)
}

// resultFields are the fields of a Frame that follow the header of a result. Every stored message
// has some, and the library encodes them twice as fast as a whole Frame.
type resultFields struct {
	RetryMS   uint32   `cbor:"15,keyasint,omitempty"`
	Text      string   `cbor:"16,keyasint,omitempty"`
	Count     uint32   `cbor:"22,keyasint,omitempty"`
	Missed    uint32   `cbor:"29,keyasint,omitempty"`
	MissedIDs []string `cbor:"30,keyasint,omitempty"`
	Seq       uint64   `cbor:"34,keyasint,omitempty"`
	At        uint64   `cbor:"35,keyasint,omitempty"`
	Before    uint64   `cbor:"39,keyasint,omitempty"`
	TokenMS   uint32   `cbor:"47,keyasint,omitempty"`
	Claim     string   `cbor:"104,keyasint,omitempty"`
}

// appendFields appends f as a CBOR map. The copy of f lets the caller's frame stay on the stack.
func appendFields[F Frame | resultFields](dst []byte, f F) []byte {
	b, err := Marshal(&f)
	if err != nil {
		panic(fmt.Sprintf("wire: a frame cannot be encoded: %v", err)) // Frame has a field of a wrong type
	}
	return append(dst, b...)
}

// setLength writes the length of the frame that begins at start.
func setLength(dst []byte, start int) []byte {
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-LengthBytes))
	return dst
}

// DecodeFrame reads a frame without its length. The strings and the payload of a send, deliver, ack
// or result share memory with body. Clone f to keep it. After an error f is zero. The caller checks
// the size of the payload and calls Validate.
func DecodeFrame(body []byte, f *Frame) error {
	*f = Frame{}
	var err error
	switch {
	case len(body) > 0 && body[0] == SlotPrefix:
		err = decodeInSlot(body, f)
	case len(body) > 0 && body[0] == BundlePrefix:
		err = decodeBundle(body, f)
	default:
		err = decodeFrame(body, f)
	}
	if err != nil {
		*f = Frame{}
	}
	return err
}

func decodeFrame(body []byte, f *Frame) error {
	if len(body) == 0 {
		return fmt.Errorf("%w: empty frame", ErrMalformed)
	}
	f.Type = Type(body[0])
	if f.Type.carriesToken() {
		return decodeUpTo(MaxLoginHeader, body[1:], f)
	}
	if !f.Type.hot() {
		if body[0]>>5 == 5 { // CBOR's major type of a map
			return ErrObsoleteForm
		}
		if decodeHeartbeat(body[1:], f) {
			return nil
		}
		return decode(body[1:], f)
	}
	var h header
	payload, err := h.parse(body)
	if err != nil {
		return err
	}
	if f.Type == TypeResult {
		if payload != nil {
			err = decode(payload, f)
		}
		f.ID, f.Code, f.Node = h.id, h.code, h.from
		return err
	}
	if h.more {
		if payload, err = unmarshalFirst(payload, f); err != nil {
			return fmt.Errorf("%w: %w", ErrMalformed, err)
		}
		*f = f.stored() // the map may set nothing else
		f.Type = h.typ
	}
	if h.keep {
		f.Keep = 1
	}
	if h.once {
		f.Once = 1
	}
	if h.request {
		f.Request = 1
	}
	f.ID = h.id
	f.Ack, f.Kind, f.TimeoutMS, f.Fault, f.Instance, f.Epoch = h.ack, h.kind, h.timeoutMS, h.fault, h.instance, Epoch(h.epoch)
	f.Re, f.ReInstance, f.To, f.From, f.Payload, f.Code = h.re, h.reInstance, h.to, h.from, payload, h.code
	return nil
}

// decode reads the CBOR part of a frame.
func decode(b []byte, v any) error { return decodeUpTo(MaxHeader, b, v) }

func decodeUpTo(limit int, b []byte, v any) error {
	if len(b) > limit {
		return fmt.Errorf("%w: a header of %d bytes, the limit is %d", ErrTooLarge, len(b), limit)
	}
	if err := Unmarshal(b, v); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return nil
}

// DeliverFrame is the deliver frame in which a recipient with this epoch gets m. The frame shares
// memory with m.
func DeliverFrame(m *Forward, epoch Epoch) Frame {
	f := Frame{
		Type: TypeDeliver, From: m.From, Instance: m.Instance, ID: m.Counter, Epoch: epoch, Ack: m.Ack,
		Re: m.Re, ReInstance: m.ReInstance, Fault: m.Fault, Payload: m.Payload, Trace: m.Trace,
		Digest: m.KeyCheck.Digest, FormerKey: m.KeyCheck.Former,
	}
	if m.Kind != ToClient {
		f.Kind, f.To = m.Kind, m.To
	}
	if m.Kind == ToService || m.IsRequest() {
		f.TimeoutMS = m.LeftMS
	}
	return f
}

// AppendDeliver appends DeliverFrame(m, epoch) in its TCP form.
func AppendDeliver(dst []byte, m *Forward, epoch Epoch) []byte {
	h := header{
		typ: TypeDeliver, from: m.From, instance: m.Instance, id: m.Counter, epoch: uint64(epoch), ack: m.Ack,
		re: m.Re, reInstance: m.ReInstance, fault: m.Fault, more: m.Trace != "" || m.KeyCheck.Digest != 0,
	}
	if m.Kind != ToClient {
		h.kind, h.to = m.Kind, m.To
	}
	if m.Kind == ToService || m.IsRequest() {
		h.timeoutMS = m.LeftMS
	}
	start := len(dst)
	if dst = h.append(append(dst, 0, 0, 0, 0)); h.more {
		dst = appendFields(dst, Frame{Trace: m.Trace, Digest: m.KeyCheck.Digest, FormerKey: m.KeyCheck.Former})
	}
	return setLength(append(dst, m.Payload...), start)
}

// DeliverSize is an upper bound for the bytes that AppendDeliver appends.
func DeliverSize(m *Forward) int { return LengthBytes + ForwardSize(m) }

// Clone returns a copy of f that shares no memory with f.
func (f *Frame) Clone() *Frame {
	g := *f
	for _, s := range [...]*string{&g.Client, &g.To, &g.From, &g.Node, &g.Token, &g.Text, &g.Tenant, &g.Addr, &g.Ticket, &g.Description} {
		*s = strings.Clone(*s)
	}
	g.Data, g.StoppableBy = strings.Clone(f.Data), strings.Clone(f.StoppableBy)
	g.Schedule, g.Unschedule = strings.Clone(f.Schedule), strings.Clone(f.Unschedule)
	for _, list := range [...]*[]string{&g.Addrs, &g.Groups, &g.IDs, &g.MissedIDs, &g.Left} {
		*list = slices.Clone(*list)
		for i, s := range *list {
			(*list)[i] = strings.Clone(s)
		}
	}
	g.Refs, g.Reactions = slices.Clone(f.Refs), slices.Clone(f.Reactions) // from CBOR, which shares no memory
	g.Payload, g.Props = slices.Clone(f.Payload), slices.Clone(f.Props)
	g.ToSlots = slices.Clone(f.ToSlots)
	return &g
}
