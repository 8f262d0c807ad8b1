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
	From     string        // empty, or a valid client id
	To       wire.ClientID // the tenant, and the recipient as Kind understands it
	Kind     wire.Kind
	Payload  []byte
	Ack      wire.AckMode
	Timeout  time.Duration  // more than 0, at most admin.MaxSendTimeout
	ID       wire.MessageID // never zero: the server makes one if the caller gave none
	Keep     bool           // store the message
	Keyed    bool           // ID.Instance is the number of a key
	ChosenID bool           // the caller has given the ID
	Refs     []wire.Ref     // stored messages that it passes on
	Trace    string         // the caller's trace context, a W3C traceparent; empty: none
}

// SendMessage sends a message of a back end, and waits for its outcome. With open, a stored message will grow.
// terms may be nil.
// It waits at most m.Timeout, and keeps m.Payload. An outcome such as offline is a result, and an error means that
// the message was never tried.
func (s *Service) SendMessage(ctx context.Context, m Message, open bool, terms *wire.Terms) (admin.SendResult, error) {
	one := s.newSend(m, terms)
	one.forward.Open = open
	if !m.Keep {
		s.Router.OrderAfterStored(&one.forward)
		s.Router.Send(one.end, nil, &one.forward, m.Timeout)
		return s.awaitResult(ctx, one), nil
	}
	if err := s.checkForwarding(ctx, wire.ClientID{Tenant: m.To.Tenant, ID: one.forward.From}, m.Refs); err != nil {
		return admin.SendResult{}, err
	}
	id := s.storedID(one)
	sender := s.Router.FollowStored(one.end, &one.forward, one.seenID)
	sender = s.Router.RememberStored(sender, one.forward.From, &one.forward)
	if left, why := s.Coordinator.AwaitRules(ctx, m.Timeout); why != nil {
		sender.Ended(m.ID.Counter, wire.Outcome{Code: why.Code, Text: why.Text})
	} else {
		s.Coordinator.Send(sender, &one.forward, id, m.Refs, left)
	}
	return s.awaitStored(ctx, one)
}

// awaitStored is awaitResult for a message to the store. It returns an error if the store can never take the message.
func (s *Service) awaitStored(ctx context.Context, one *send) (admin.SendResult, error) {
	result := s.awaitResult(ctx, one)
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

func (s *Service) newSend(m Message, terms *wire.Terms) *send {
	s.recent.sent.Add(1)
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
func (s *Service) awaitResult(ctx context.Context, one *send) admin.SendResult {
	out := ending{wire.Outcome{Code: wire.Accepted}, time.Now()}
	if len(one.end) > 0 { // as after an immediate refusal
		out = <-one.end
	} else if one.Ack != wire.AckNone || one.Keep {
		select {
		case out = <-one.end:
		case <-ctx.Done():
			out = ending{wire.Outcome{Code: wire.Unknown}, time.Now()}
		}
	}
	s.reportRefusal(&one.forward, out.Code, out.Text)
	return admin.SendResult{
		Result: out.Code.String(), Code: out.Code, Owner: out.Node, ID: one.ID.String(), SeenID: one.seenID.String(),
		Count: out.Count, Missed: out.Missed.Count, MissedIDs: out.Missed.IDs, Text: out.Text, Seq: out.Seq, At: out.At,
		RTTUS: uint32(out.time.Sub(one.began).Microseconds()), Stream: out.Claim,
	}
}

// reportRefusal counts and logs the outcome of f, if that is a refusal.
func (s *Service) reportRefusal(f *wire.Forward, code wire.Code, text string) {
	if refusal.Is(code) {
		s.Gateway.Refusals().Report(refusal.Event{
			What: refusal.Message, Client: wire.ClientID{Tenant: f.Tenant, ID: f.From}, Target: f.To,
			Code: code, Text: text, Traced: true,
		})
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
