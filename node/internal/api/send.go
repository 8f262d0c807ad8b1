package api

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/telemetry/refusal"
)

// Message is a checked admin.SendRequest.
type Message struct {
	From    string        // empty, or a valid client id
	To      wire.ClientID // the tenant, and the recipient as Kind understands it
	Kind    wire.Kind
	Payload []byte
	Ack     wire.AckMode
	Timeout time.Duration  // more than 0, at most admin.MaxSendTimeout
	ID      wire.MessageID // never zero: the server makes one if the caller gave none
	Keep    bool           // store the message
	Refs    []wire.Ref     // stored messages that it passes on
	Trace   string         // the caller's trace context, a W3C traceparent; empty: none
}

// SendMessage sends a message of a back end, and waits for its outcome. With open, a stored message will grow.
// terms may be nil.
func (o *Ops) SendMessage(ctx context.Context, m Message, open bool, terms *wire.Terms) (admin.SendResult, error) {
	started := time.Now()
	o.recent.sent.Add(1)
	f := wire.Forward{
		Tenant: m.To.Tenant, To: m.To.ID, From: m.From, Kind: m.Kind,
		Counter: m.ID.Counter, Ack: m.Ack, Payload: m.Payload, Trace: m.Trace, Open: open, Terms: terms,
	}
	if m.From == "" {
		f.From = idempotency.DefaultFrom
	} else if m.Kind == wire.ToOthers {
		f.Epoch = wire.WholeSender
	}
	envelope := idempotency.Envelope{Tenant: f.Tenant, From: f.From, Kind: f.Kind, To: f.To, Keep: m.Keep}
	if f.Terms != nil && f.Terms.Exclusive { // the devices of a user compete for it
		envelope.From = wire.ClientID{ID: f.From}.User()
	}
	f.Instance = envelope.Sender(m.ID.Instance)
	id := envelope.Seen(m.ID)
	end := make(outcome, 1)
	if m.Keep {
		sender := o.Router.FollowStored(end, &f, id)
		if left, why := o.Coordinator.AwaitRules(ctx, m.Timeout); why != nil {
			sender.Ended(f.Counter, wire.Outcome{Code: why.Code, Text: why.Text})
		} else {
			o.Coordinator.Send(sender, &f, id, m.Refs, left)
		}
	} else {
		o.Router.Send(end, nil, &f, m.Timeout)
	}
	out := wire.Outcome{Code: wire.Accepted}
	if m.Ack == wire.AckNone && !m.Keep {
		select {
		case out = <-end: // refused at once
		default:
		}
	} else {
		select {
		case out = <-end:
		case <-ctx.Done():
			out.Code = wire.Unknown
		}
	}
	if refusal.Is(out.Code) {
		o.Gateway.Refusals().Report(refusal.Event{
			What: refusal.Message, Client: wire.ClientID{Tenant: f.Tenant, ID: f.From}, Target: f.To,
			Code: out.Code, Text: out.Text, Traced: true,
		})
	}
	if m.Keep && (out.Code == wire.BadRequest || out.Code == wire.Refused) {
		return admin.SendResult{}, wire.Errorf(out.Code, "%s", out.Text)
	}
	return admin.SendResult{
		Result: out.Code.String(), Code: out.Code, Owner: out.Node, ID: m.ID.String(), SeenID: id.String(),
		Count: out.Count, Missed: out.Missed.Count, MissedIDs: out.Missed.IDs, Text: out.Text, Seq: out.Seq, At: out.At,
		RTTUS: uint32(time.Since(started).Microseconds()), Stream: out.Claim,
	}, nil
}

// outcome takes the outcome of one message. Its capacity is 1.
type outcome chan wire.Outcome

func (c outcome) Ended(_ uint64, out wire.Outcome) {
	select {
	case c <- out:
	default:
	}
}
