package client

import (
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// Outgoing is a message that is stored together with the state of an id: see hold.Held.Commit. It needs no Keep.
type Outgoing struct {
	To      Address // an id, a user or a group
	Payload []byte
	// Options may have KeepOnce, Schedule, Unschedule, OnlyToKind, WithData and WithTrace. No key is needed to send the message once.
	Options []SendOption
}

// OnlyToKind stores the message, and refuses it with ErrOffline unless its recipient is an id of a kind. Otherwise a mistyped id
// is taken for a user who is away. It is for nodes and guests, from feature level 18 on.
func OnlyToKind() SendOption { return func(o *sendOptions) { o.keep, o.step = 1, handover.ToKind } }

// Outgoing implements handover.Session. message is an Outgoing.
func (h heldSession) Outgoing(ctx context.Context, message any) (handover.Outgoing, *wire.Error) {
	m := message.(Outgoing)
	o := sendOptions{ack: wire.AckOwner, keep: 1, trace: h.c.cfg.Propagator.Inject(ctx)}
	var f wire.Frame
	err := cmp.Or(m.To.kind.ValidateTo(m.To.to), h.c.message(&f, m.To, m.Payload, &o, m.Options))
	out := handover.Outgoing{
		Kind: m.To.kind, To: m.To.to, Payload: m.Payload, Key: o.key, Data: f.Data, Trace: f.Trace,
		Schedule: cmp.Or(f.Schedule, f.Unschedule), Due: f.Due, Removes: f.Unschedule != "", ToKind: o.step == handover.ToKind,
	}
	switch {
	case err != nil:
		return out, wire.ErrorOf(err, wire.BadRequest)
	case len(o.refs) > 0 || o.terms.Exclusive || o.terms.StoppableBy != "":
		return out, wire.Errorf(wire.BadRequest, "PassOn and the options of streamed messages are only for Send")
	}
	return out, nil
}
