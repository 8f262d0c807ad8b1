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
	s := o.newSend(m, terms)
	s.forward.Open = open
	if !m.Keep {
		o.Router.Send(s.end, nil, &s.forward, m.Timeout)
		return o.awaitResult(ctx, s), nil
	}
	sender := o.Router.FollowStored(s.end, &s.forward, s.seenID)
	if left, why := o.Coordinator.AwaitRules(ctx, m.Timeout); why != nil {
		sender.Ended(m.ID.Counter, wire.Outcome{Code: why.Code, Text: why.Text})
	} else {
		o.Coordinator.Send(sender, &s.forward, s.seenID, m.Refs, left)
	}
	result := o.awaitResult(ctx, s)
	if result.Code == wire.BadRequest || result.Code == wire.Refused {
		return admin.SendResult{}, wire.Errorf(result.Code, "%s", result.Text)
	}
	return result, nil
}

// send is a message on its way to one address.
type send struct {
	Message
	forward wire.Forward
	seenID  wire.MessageID // that recipients see
	began   time.Time
	end     outcome
}

func (o *Ops) newSend(m Message, terms *wire.Terms) *send {
	o.recent.sent.Add(1)
	f := wire.Forward{
		Tenant: m.To.Tenant, To: m.To.ID, From: m.From, Kind: m.Kind,
		Counter: m.ID.Counter, Ack: m.Ack, Payload: m.Payload, Trace: m.Trace, Terms: terms,
	}
	if m.From == "" {
		f.From = idempotency.DefaultFrom
	} else if m.Kind == wire.ToOthers {
		f.Epoch = wire.WholeSender
	}
	envelope := idempotency.Envelope{Tenant: f.Tenant, From: f.From, Kind: f.Kind, To: f.To, Keep: m.Keep}
	if terms != nil && terms.Exclusive { // the devices of a user compete for it
		envelope.From = wire.ClientID{ID: f.From}.User()
	}
	f.Instance = envelope.Sender(m.ID.Instance)
	return &send{Message: m, forward: f, seenID: envelope.Seen(m.ID), began: time.Now(), end: make(outcome, 1)}
}

// awaitResult waits for the outcome, unless the caller wants none.
func (o *Ops) awaitResult(ctx context.Context, s *send) admin.SendResult {
	out := ending{wire.Outcome{Code: wire.Accepted}, time.Now()}
	if len(s.end) > 0 { // as after an immediate refusal
		out = <-s.end
	} else if s.Ack != wire.AckNone || s.Keep {
		select {
		case out = <-s.end:
		case <-ctx.Done():
			out = ending{wire.Outcome{Code: wire.Unknown}, time.Now()}
		}
	}
	if f := &s.forward; refusal.Is(out.Code) {
		o.Gateway.Refusals().Report(refusal.Event{
			What: refusal.Message, Client: wire.ClientID{Tenant: f.Tenant, ID: f.From}, Target: f.To,
			Code: out.Code, Text: out.Text, Traced: true,
		})
	}
	return admin.SendResult{
		Result: out.Code.String(), Code: out.Code, Owner: out.Node, ID: s.ID.String(), SeenID: s.seenID.String(),
		Count: out.Count, Missed: out.Missed.Count, MissedIDs: out.Missed.IDs, Text: out.Text, Seq: out.Seq, At: out.At,
		RTTUS: uint32(out.time.Sub(s.began).Microseconds()), Stream: out.Claim,
	}
}

// outcome takes the outcome of one message. Its capacity is 1.
type outcome chan ending

type ending struct {
	wire.Outcome
	time time.Time
}

func (c outcome) Ended(_ uint64, out wire.Outcome) {
	select {
	case c <- ending{out, time.Now()}:
	default:
	}
}
