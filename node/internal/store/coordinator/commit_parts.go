package coordinator

import (
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/writerconn"
	"imroute/node/internal/transport/handover"
)

// This file turns the messages of a commit into its parts. They need no session, because a guest's id may be changing its
// node, and the version of the state already shows that the caller is the holder.

var errNoParts = wire.Errorf(wire.Refused, "a write can include messages only when all nodes have this release: finish the upgrade")

// partsOf returns the ops for the messages of a call, or why one of them may not be sent.
func (k *Coordinator) partsOf(ctx context.Context, call *handover.StateCall) ([]store.Op, error) {
	if len(call.Messages) == 0 {
		return nil, nil
	}
	if !k.hasQueues() {
		return nil, errNoParts
	}
	if err := handover.CheckOutgoing(call.Messages); err != nil {
		return nil, err
	}
	if _, why := k.AwaitRules(ctx, defaultTimeout); why != nil {
		return nil, wire.Errorf(wire.Unavailable, "%s", why.Text)
	}
	parts, digests := make([]store.Op, len(call.Messages)), map[uint64]uint64{}
	for i := range call.Messages {
		m := &call.Messages[i]
		parts[i] = k.partOf(call, i)
		why := k.refusalOfPart(ctx, m, &parts[i])
		if m.Key != 0 && why == nil {
			key, digest := parts[i].Sender, wire.Digest(m.Key, append([]byte(m.To), m.Payload...), m.Data, nil)
			if job := parts[i].JobKey; job != nil {
				key = job.Scoped
			}
			if digests[key] = cmp.Or(digests[key], digest); digests[key] != digest {
				why = wire.Errorf(wire.BadRequest, "%s", reasons[wire.BadRequest])
			}
		}
		if why != nil {
			return nil, m.Refusal(i, why)
		}
	}
	return parts, nil
}

// partOf returns the op for message i of a call. It is the same in each attempt at the call.
func (k *Coordinator) partOf(call *handover.StateCall, i int) store.Op {
	m, from := &call.Messages[i], wire.ClientID{ID: call.ID}
	forward := &wire.Forward{From: call.ID, Kind: m.Kind, To: m.To, Payload: m.Payload, Trace: m.Trace, Terms: &wire.Terms{Data: m.Data}}
	isOwn := m.Kind != wire.ToGroup && m.To == call.ID
	if isOwn {
		forward.From = handover.StoredSender // it must count as unread, which an id's own messages never do
	}
	number := wire.MessageID{Instance: wire.Sender(from, call.Next), Counter: uint64(i + 1)}
	id := store.SendID{MessageID: number}
	switch plain := wire.Sender(from, m.Key); {
	case m.Key != 0 && m.Kind == wire.ToGroup:
		id.MessageID = wire.MessageID{Instance: plain, Counter: 1}
	case m.Key != 0:
		id = store.Job{To: m.To, Key: m.Key, Plain: plain, Digest: wire.Digest(m.Key, m.Payload, m.Data, nil), KeepsPlain: true}.ID()
	case m.Schedule != "":
		id.MessageID = store.ScheduledID(number)
	}
	id.Queueing.ByProgram = isOwn || !call.ForUser || k.IsOfKind(from)
	op := k.messageOf(forward, id)
	scheduling := store.Scheduling{Key: m.Schedule, Due: int64(m.Due), FromSession: true, Call: wire.Stamp{Caller: number.Instance, Number: number.Counter}}
	if isOwn {
		scheduling.Holder = call.Epoch
	}
	switch {
	case m.Removes:
		setScheduling(&op, store.Unschedule, scheduling)
	case m.Schedule != "":
		setScheduling(&op, store.Schedule, scheduling)
	case op.Queueing != nil:
		op.Queueing.Sent = 0 // the commit takes effect once, and so does this
	}
	op.Withheld = k.withholds(&op)
	return op
}

func (k *Coordinator) refusalOfPart(ctx context.Context, m *handover.Outgoing, op *store.Op) *wire.Error {
	if most := min(k.cfg.Router.MaxPayload, writerconn.MaxPayload); len(m.Payload) > most {
		return wire.Errorf(wire.TooLarge, "a payload of %d bytes: the cluster takes %d at most", len(m.Payload), most)
	}
	if err := op.Check(); err != nil {
		return wire.Errorf(wire.BadRequest, "%v", err)
	}
	if op.Kind == store.Schedule {
		if why := k.refusalOfSchedule(m.Payload, op.Scheduling); why != nil {
			return why
		}
	}
	if m.ToKind {
		if why := k.CheckOfKind(ctx, wire.ClientID{ID: m.To}); why != nil {
			return why
		}
	}
	if op.Kind == store.Unschedule {
		return nil
	}
	return k.clients.MaySendDue(ctx, op)
}

// refusalByStore explains the answer to a commit of which the store has refused a part.
func refusalByStore(messages []handover.Outgoing, a store.Answer) *wire.Error {
	i := int(a.Seq) - 1
	why := &wire.Error{Code: a.Code, Text: outcome(a, nil).Text}
	if a.Code == wire.Superseded {
		why.Text = "a later holder of the id has used its key"
	}
	return messages[i].Refusal(i, why)
}
