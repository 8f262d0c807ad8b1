package store

import (
	"encoding/binary"

	"imroute/mesh/wire"
)

// terms are the fields of an Op that came with Format7 or later. They are in the log and travel between nodes, but
// no row has any except Relay and Trace: a rule keeps in attributes what must last.
type terms struct {
	Data        string `cbor:"1,keyasint,omitempty"`
	Author      uint64 `cbor:"2,keyasint,omitempty"`
	Exclusive   bool   `cbor:"3,keyasint,omitempty"`
	StoppableBy string `cbor:"4,keyasint,omitempty"`
	MostOpen    uint32 `cbor:"5,keyasint,omitempty"`
	Strict      bool   `cbor:"6,keyasint,omitempty"`
	Failed      bool   `cbor:"7,keyasint,omitempty"`
	Screened    bool   `cbor:"8,keyasint,omitempty"`

	Stamp     wire.Stamp `cbor:"10,keyasint,omitzero"`
	IfVersion At         `cbor:"11,keyasint,omitempty"`

	SelfMade bool   `cbor:"180,keyasint,omitempty"`
	Relay    uint64 `cbor:"181,keyasint,omitempty"`
	Trace    string `cbor:"190,keyasint,omitempty"`

	Scheduling *Scheduling `cbor:"220,keyasint,omitempty"`

	JobKey      *JobKey   `cbor:"230,keyasint,omitempty"`
	FormerMarks bool      `cbor:"231,keyasint,omitempty"`
	Queueing    *Queueing `cbor:"232,keyasint,omitempty"`
	Parts       int       `cbor:"233,keyasint,omitempty"`
}

func termsOf(o *Op) terms {
	return terms{
		Stamp: o.Stamp, IfVersion: o.IfVersion, SelfMade: o.SelfMade, Relay: o.Relay, Trace: o.Trace, Scheduling: o.Scheduling,
		Data: o.Data, Author: o.Author, Exclusive: o.Exclusive, StoppableBy: o.StoppableBy,
		MostOpen: o.MostOpen, Strict: o.Strict, Failed: o.Failed, Screened: o.Screened,
		JobKey: o.JobKey, FormerMarks: o.FormerMarks, Queueing: o.Queueing, Parts: o.Parts,
	}
}

func setTerms(o *Op, t terms) {
	o.Stamp, o.IfVersion, o.SelfMade, o.Relay = t.Stamp, t.IfVersion, t.SelfMade, t.Relay
	o.Data, o.Author, o.Exclusive, o.StoppableBy = t.Data, t.Author, t.Exclusive, t.StoppableBy
	o.MostOpen, o.Strict, o.Failed, o.Screened = t.MostOpen, t.Strict, t.Failed, t.Screened
	o.Trace, o.Scheduling, o.JobKey, o.FormerMarks = t.Trace, t.Scheduling, t.JobKey, t.FormerMarks
	o.Queueing, o.Parts = t.Queueing, t.Parts
}

func hasTerms(o *Op) bool { return termsOf(o) != terms{} }

// appendBlock appends a State or terms: two bytes of length, and CBOR.
func appendBlock[T State | terms](b []byte, v *T) []byte {
	block, _ := wire.Marshal(v) // every field has a form in CBOR
	return append(binary.BigEndian.AppendUint16(b, uint16(len(block))), block...)
}

// readBlock is the reverse of appendBlock.
func readBlock[T State | terms](b []byte) (v *T, rest []byte, _ error) {
	if len(b) < 2 {
		return nil, nil, ErrDamaged
	}
	end := 2 + int(binary.BigEndian.Uint16(b))
	if v = new(T); len(b) < end || wire.Unmarshal(b[2:end], v) != nil {
		return nil, nil, ErrDamaged
	}
	return v, b[end:], nil
}
