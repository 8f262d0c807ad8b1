package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"time"

	"imroute/mesh/wire"
)

// A change has the same form in the Raft log, on the disk and on the way to other nodes:
//
//	kind · flags · kind of the conversation · lengths of tenant, from and to   one byte each
//	number of refs                                                              two bytes
//	seq · time in ms · sender · id · before                                     eight bytes each
//	tenant · from · to · refs: kind, length, name, seq · [State] · [terms] · payload
const (
	changeHead   = 8 + 5*8
	flagGone     = 1
	flagWithheld = 2
	flagProps    = 4
	flagState    = 8 // only in replies
	flagStreamed = 16
	flagImported = 32
	flagTerms    = 64 // in a row only for Relay and Trace

	flagUninvited = 128
)

// ErrDamaged marks bytes that no store has written.
var ErrDamaged = errors.New("the stored conversations are damaged")

// Size returns how many bytes AppendChange appends, apart from a State and the small terms.
func Size(c *Change) int {
	n := changeHead + len(c.Tenant) + len(c.From) + len(c.To.Name) + len(c.Payload) + len(c.Data) + len(c.Trace)
	for _, r := range c.Refs {
		n += 10 + len(r.To)
	}
	return n
}

// AppendChange appends a change without its At.
func AppendChange(b []byte, c *Change) []byte {
	flags := byte(0)
	if c.Gone {
		flags = flagGone
	}
	if c.Withheld {
		flags |= flagWithheld
	}
	if c.HasProps {
		flags |= flagProps
	}
	if c.Streamed {
		flags |= flagStreamed
	}
	if c.Imported {
		flags |= flagImported
	}
	if c.Uninvited {
		flags |= flagUninvited
	}
	if c.State != nil {
		flags |= flagState
	}
	if hasTerms(&c.Op) {
		flags |= flagTerms
	}
	b = append(b, byte(c.Kind), flags, byte(c.To.Kind), byte(len(c.Tenant)), byte(len(c.From)), byte(len(c.To.Name)))
	b = binary.BigEndian.AppendUint16(b, uint16(len(c.Refs)))
	ms := int64(0)
	if !c.Time.IsZero() {
		ms = c.Time.UnixMilli()
	}
	for _, n := range [...]uint64{uint64(c.Seq), uint64(ms), c.Sender, c.ID, uint64(c.before)} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = append(append(append(b, c.Tenant...), c.From...), c.To.Name...)
	for _, r := range c.Refs {
		b = append(append(b, byte(r.Kind), byte(len(r.To))), r.To...)
		b = binary.BigEndian.AppendUint64(b, r.Seq)
	}
	if c.State != nil {
		b = appendBlock(b, c.State)
	}
	if flags&flagTerms != 0 {
		b = appendBlock(b, new(termsOf(&c.Op)))
	}
	return append(b, c.Payload...)
}

// AppendRow is AppendChange for the disk, where an attribute has the data.
func AppendRow(b []byte, c *Change) []byte {
	if c.Data == "" {
		return AppendChange(b, c)
	}
	row := *c
	row.Data = ""
	return AppendChange(b, &row)
}

// DecodeChange reads what AppendChange wrote. The payload shares memory with b.
func DecodeChange(c *Change, b []byte) (err error) {
	if len(b) < changeHead {
		return ErrDamaged
	}
	*c = Change{Gone: b[1]&flagGone != 0, Kind: Kind(b[0]), To: Address{Kind: wire.Kind(b[2])}}
	c.Withheld, c.HasProps, c.Streamed = b[1]&flagWithheld != 0, b[1]&flagProps != 0, b[1]&flagStreamed != 0
	c.Imported, c.Uninvited = b[1]&flagImported != 0, b[1]&flagUninvited != 0
	flags := b[1]
	tenant, from, to, refs := int(b[3]), int(b[4]), int(b[5]), int(binary.BigEndian.Uint16(b[6:]))
	n := func(i int) uint64 { return binary.BigEndian.Uint64(b[8+8*i:]) }
	c.Seq, c.Sender, c.ID, c.before = Seq(n(0)), n(2), n(3), At(n(4))
	if ms := int64(n(1)); ms != 0 {
		c.Time = time.UnixMilli(ms)
	}
	b = b[changeHead:]
	if len(b) < tenant+from+to {
		return ErrDamaged
	}
	names := string(b[:tenant+from+to])
	c.Tenant, c.From, c.To.Name, b = names[:tenant], names[tenant:tenant+from], names[tenant+from:], b[len(names):]
	for range refs {
		if len(b) < 10 || len(b) < 10+int(b[1]) {
			return ErrDamaged
		}
		end := 2 + int(b[1])
		c.Refs = append(c.Refs, Ref{Kind: wire.Kind(b[0]), To: string(b[2:end]), Seq: binary.BigEndian.Uint64(b[end:])})
		b = b[end+8:]
	}
	if flags&flagState != 0 {
		if c.State, b, err = readBlock[State](b); err != nil {
			return err
		}
	}
	if flags&flagTerms != 0 {
		var t *terms
		if t, b, err = readBlock[terms](b); err != nil {
			return err
		}
		setTerms(&c.Op, *t)
	}
	if len(b) > 0 {
		c.Payload = b[:len(b):len(b)]
	}
	return nil
}

// Previous returns the sender's message before c, or the change of a membership before c.
func Previous(c *Change) At { return c.before }

// SetPrevious is the reverse of Previous.
func SetPrevious(c *Change, at At) { c.before = at }

// MarshalBinary gives a Change its form in answers between nodes.
func (c Change) MarshalBinary() ([]byte, error) { return c.AppendTo(make([]byte, 0, 8+Size(&c))), nil }

// AppendTo appends the result of MarshalBinary.
func (c *Change) AppendTo(b []byte) []byte {
	return AppendChange(binary.BigEndian.AppendUint64(b, uint64(c.At)), c)
}

// UnmarshalBinary reads the result of MarshalBinary.
func (c *Change) UnmarshalBinary(b []byte) error { return c.Share(bytes.Clone(b)) }

// Share is UnmarshalBinary, but the payload shares memory with b.
func (c *Change) Share(b []byte) error {
	if len(b) < 8 {
		return ErrDamaged
	}
	err := DecodeChange(c, b[8:])
	c.At = At(binary.BigEndian.Uint64(b))
	return err
}
