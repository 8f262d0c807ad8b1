package store

import (
	"fmt"
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// OpOfFrame returns the op that a client's frame asks for. The op shares no memory with the frame.
func OpOfFrame(f *wire.Frame, client wire.ClientID, sender uint64) (o Op, isOp bool) {
	kind, isOp := KindOfFrame(f.Type)
	if !isOp {
		return o, false
	}
	o = Op{
		Kind: kind, Tenant: client.Tenant, From: client.ID, Sender: sender,
		To: AddressOf(f.Kind, strings.Clone(f.To)), Seq: Seq(f.Seq),
	}
	if f.Order != 0 {
		o.Stamp = wire.Stamp{Caller: sender, Number: f.Order}
	}
	if build := kinds[kind].build; build != nil {
		build(&o, f)
	}
	return o, true
}

// Explain says why an op was refused. It returns "" if the kind has no words of its own for the answer.
func Explain(kind Kind, a Answer) string {
	if explain := kinds[kind].explain; explain != nil {
		return explain(kind, a)
	}
	return ""
}

// buildMembership clears Seq, because PostgreSQL would fail the whole batch for a huge one.
func buildMembership(o *Op, _ *wire.Frame) { o.To.Kind, o.Seq = wire.ToGroup, 0 }

func buildEdit(o *Op, f *wire.Frame) {
	o.ID, o.Payload, o.IfVersion = f.ID, slices.Clone(f.Payload), At(f.IfVersion)
}

func buildReaction(o *Op, f *wire.Frame) { o.ID, o.Payload = f.ID, []byte(f.Key) }

func buildPrefer(o *Op, f *wire.Frame) {
	var p Preference
	if f.SetMuted != 0 {
		p.Muted = new(f.Muted != 0)
	}
	if f.SetOwnData != 0 {
		p.OwnData = &f.OwnData
	}
	o.ID, o.Seq, o.Payload = f.ID, 0, p.Op(o.Tenant, o.From, o.To).Payload
}

func whyNoJoin(_ Kind, a Answer) string {
	if a.Code == wire.Refused {
		return fmt.Sprintf("a user may have %d persistent groups at most", wire.MaxGroups)
	}
	return ""
}

func whyNoPreference(_ Kind, a Answer) string {
	if a.Code == wire.Forbidden {
		return NoSuchConversation
	}
	return ""
}

func buildPiece(o *Op, f *wire.Frame) {
	o.Sender, o.ID = 0, uint64(f.Offset) // the offset tells a repeat
	o.Payload, o.Author = slices.Clone(f.Payload), f.Author
	if f.End != 0 {
		o.Kind, o.Failed = End, f.Incomplete != 0
	}
}

func buildData(o *Op, f *wire.Frame) {
	buildEdit(o, f)
	o.Author = f.Author
}
